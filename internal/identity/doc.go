// Package identity defines the ids of clusters and of the histories of broker groups, and orders them (design D47).
//
// # What it is not
//
// It stores nothing. A member's directory holds its lineage, and the catalog and each node's directory hold the
// cluster's id.
package identity
