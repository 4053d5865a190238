// Package boards makes a Grafana dashboard and Prometheus alert rules for a cluster.
//
// # What it is
//
// The commands raftmq generate grafana and raftmq generate alerts. Panels (panels.go) name metrics; how one is asked
// follows from its kind and labels in the lists of the packages that export it (query.go).
//
// # What it is not
//
// It talks to no Grafana, no Prometheus and no cluster.
//
// # Invariants
//
//  1. Every metric that this program exports is on the board.
//  2. Every rule has fired in a test, and none fires for a cluster without trouble.
//  3. deploy/monitoring and the tables of docs/metrics.md are what the commands and lists say.
//  4. An alert has the severity and the thresholds of the rule of package health that names it.
package boards
