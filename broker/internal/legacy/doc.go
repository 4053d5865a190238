// Package legacy has the code for clusters below feature level 13, and for bringing their broker groups into the
// catalog. Such a cluster may have no catalog, one that some broker groups do not follow, or one that only raftmq
// cluster adopt repairs.
//
// # What it is not
//
// It does not read the files of earlier releases. The packages that own those formats do.
//
// # Flow
//
//	term.go        what a leader does until its broker group has a catalog; founding one
//	adopt.go       the requests of raftmq cluster adopt
//	standalone.go  the admin changes of a broker group that follows no catalog
//	server.go      a catalog without a history: its checks, and the adoption of broker groups
//	layout.go      a layout that only commands store
//	inventory.go   what raftmq cluster adopt compares
//
// # Invariants
//
//  1. It stores nothing that release 0.7.5 would misread.
//  2. A broker group that conflicts with the catalog gets in only with a permit, which an administrator of the catalog
//     group has given.
//
// # Concurrency
//
// The methods of Term may be called from any goroutine. Adoptions and standalone changes take turns with the syncs.
//
// # Tests
//
// Its tests are in test/catalog/level_test.go, test/catalog/adopt_test.go and test/upgrade.
package legacy
