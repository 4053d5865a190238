// Package adminaccess decides whether a request is served, for both the client port and the admin port (design D26).
//
// # What it is not
//
// It verifies no credentials and evaluates no ACL rule. Each port does that first, and then describes the request here.
//
// # Invariants
//
//  1. The decision depends only on its argument. docs/internals/design.md has the table, which the test of this package
//     writes.
package adminaccess
