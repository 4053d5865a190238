// Package upgrade holds the promise that a broker group can be upgraded while it runs, with real processes of two releases: the program of a
// released commit, built from the repository, and the present one. The releases stand in a list in programs_test.go, to which each new one is added.
//
// # What it is not
//
// It makes no faults: packages test/cluster and test/sim do. Files that a release wrote are also held as bytes, by the golden tests of their packages.
//
// # Flow
//
// programs_test.go builds the programs. group_test.go runs three members by the dev commands, which start whatever program calls them. The load, its
// history and the checkers are those of package test/cluster; upgrade_test.go replaces the programs under it.
//
// # Invariants
//
//  1. A released program is built from the commit itself. Where the repository does not have it, as in a shallow clone, its tests are
//     left out and say so.
//  2. Of members that run a release no more is asked than it promised, and all that it can do.
//  3. Processes listen on loopback, on ports that were free, and end with their test.
package upgrade
