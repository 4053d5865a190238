// Package upgrade holds the promise that a broker group can be upgraded while it runs, with real processes of two
// releases: the program of a released commit, built from the repository, and the present one. The releases stand in a
// list in programs_test.go, to which each new one is added.
//
// # What it is not
//
// Except for one killed leader and the full disks of full_disk_test.go, it makes no faults: packages test/cluster and
// test/sim do. Files that a release wrote are also held as bytes, by the golden tests of their packages.
//
// # Flow
//
// programs_test.go builds the programs. group_test.go runs three members by the dev commands, which start whatever
// program calls them. The load, its history and the checkers are those of package test/cluster; upgrade_test.go
// replaces the programs under it. features_test.go and topic_kinds_test.go use what a feature level enables, before,
// during and after the upgrade.
//
// # Invariants
//
//  1. A released program is built from the commit itself. Where the repository does not have it, as in a shallow clone,
//     its tests are left out and say so, or fail if REQUIRE is set.
//  2. Of members that run a release no more is asked than it promised, and all that it can do.
//  3. Processes listen on loopback, on free ports, and end with their test.
//  4. A slow machine fails no test: a step may meet an election, and deadlines only detect that something never
//     happens.
//  5. By default each test runs with the few releases that it names, among them the last. With -all-releases it runs
//     with each release; with -short none runs.
package upgrade
