// Package fulldisk tests in virtual time that broker groups can always free their disks (design D45).
//
// The clusters have several broker groups on each disk, and disks of different sizes. history_test.go combines them at
// random with bucket outages, floods of offset commits, unwritten snapshots and crashes; the other files have one test
// for each rule.
package fulldisk
