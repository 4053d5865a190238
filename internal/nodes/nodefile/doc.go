// Package nodefile reads and writes data_dir/NODE/node.json, which identifies a node's directory and its cluster
// (design D47).
//
// # What it is not
//
// It does not decide which cluster a node belongs to, and does not serialize writers.
package nodefile
