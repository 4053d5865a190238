// Package catalog tests the cluster catalog with several real broker groups in virtual time, on a simulated network and
// simulated disks.
//
// # What it is not
//
// It does not check messages in depth; test/sim does that for one broker group.
//
// # Flow
//
//	cluster_test.go         starts, crashes and cuts off members, and sends requests
//	check_test.go           the invariants of package broker/internal/catalog, and convergence
//	catalog_test.go         one scenario for each rule of docs/scaling.md
//	adopt_test.go           adoption, recovery, and a crash at every step of a join or an adoption
//	loss_test.go            each way in which the catalog group loses changes
//	merge_test.go           changes on both sides of a loss, and seeded series of losses; -losses and -seed choose them
//	history_test.go         seeded histories of admin changes and faults; -histories and -seed choose them
//	ordered_test.go         producers that choose a queue by key, a consumer that lags, and the commands of docs/scaling.md
//	resize_test.go          one scenario for each rule of that page
//	resize_history_test.go  seeded resizes and retirements with a fault at every step; -resizes and -seed choose them
package catalog
