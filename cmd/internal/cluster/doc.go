// Package cluster implements raftmq cluster status, which prints one row for each member of each broker group, and
// raftmq cluster adopt.
//
// # What it is not
//
// Package raft changes membership and leadership. The rules for an unhealthy cluster are those of console.Nodes, and
// the steps of an adoption are those of admin.Adoption.
//
// # Flow
//
// status queries all admin ports, prints the members, including those that do not answer, and exits with code 3 if the
// cluster is unhealthy. adopt finds the leaders through the NameServers, prints their conflicts, and carries out the
// plan if they are settled. retire.go has retire-group, whose steps are those of placement.Retirer. init.go allows
// empty nodes their first start, and waits until the cluster is healthy.
package cluster
