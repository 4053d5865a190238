// Package health has the rules by which the console, raftmq doctor and the Prometheus alert rules judge a cluster.
//
// # What it is not
//
// It collects nothing and keeps no state. Callers pass in facts, and get findings.
//
// # Flow
//
// rules.go lists each [Rule] with its severity, its texts and its Prometheus alert, and has the [Thresholds].
// check_nodes.go judges the members of a broker group, check_consumers.go its consumer groups, and check_storage.go its
// backups and disk trends. finding.go orders findings into a [Report], and merge.go joins those that several broker
// groups have in common. causes.go names what several findings follow from.
//
// # Invariants
//
//  1. The id of a rule and the names of its parameters never change, because pages translate by them.
//  2. A summary says what the problem means, and never contains the text of an error. That goes into Finding.Detail.
//  3. A rule and its alert have the same severity and thresholds. Package boards builds the alerts from [Defaults], and
//     tests that.
//  4. There is one verdict, [Report.Unhealthy]. A finding fails it if it is critical, or if a member is not known to be
//     replicating or reachable ([Finding.Failing]). Consumers, backups and trends never fail it, so the status of the
//     members is enough to reach it.
package health
