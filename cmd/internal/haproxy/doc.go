// Package haproxy is the command "raftmq generate haproxy".
//
// # What it is not
//
// It neither runs nor reloads HAProxy.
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
//  3. Only existing members are listed. The port of a planned one may still go to another broker group.
package haproxy
