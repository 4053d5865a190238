// Package haproxy is the command "raftmq generate haproxy".
//
// # What it is not
//
// It neither runs HAProxy nor asks the cluster: it reads only the cluster file.
//
// # Flow
//
// New (haproxy.go) lists the ports that clients use, with the members behind each, and fills in haproxy.cfg.tmpl or
// rules.nft.tmpl.
//
// # Invariants
//
//  1. HAProxy sends PROXY protocol headers exactly if the cluster file accepts them.
//  2. The sessions of a failed member are reset; those of a member that is only leaving are kept.
package haproxy
