package main

import "slices"

// mutant is one known fault.
type mutant struct {
	name, what string
	file       string // from the project's root
	is         string // stands in the file exactly once …
	becomes    string // … and is replaced by this
	pkg, test  string // the shortest test that finds it: package and -run
	args       []string
	ownBuild   bool // its test reads the source, and would see it in the shared build even while it is not active
}

var (
	commitlogTests = "raftlog/commitlog"
	simTests       = "test/sim"
)

// mutants are the known faults, each in the file of its area.
var mutants = slices.Concat(
	raftlogMutants,
	objectStoreMutants,
	segmentMutants,
	brokerMutants,
	stateMutants,
	namesrvMutants,
	doorMutants,
	remotingMutants,
	clientMutants,
	commandMutants,
	historyMutants,
	addressMutants,
	transactionMutants,
	waitingMutants,
	tenantMutants,
	tierAdminMutants,
	filterMutants,
	grpcMutants,
	leaseMutants,
	liteMutants,
	popMutants,
	interfaceMutants,
	rollbackMutants,
	migrateMutants,
	quotaMutants,
	priorityMutants,
	lightQueueMutants,
	catalogMutants,
	staticMutants,
	resizeMutants,
	liteProxyMutants,
	bucketBackupMutants,
	expiryMutants,
	lightStateMutants,
	compactionMutants,
	archiveMutants,
	coldReadMutants,
	nodesMutants,
	stallMutants,
	tierHistoryMutants,
)
