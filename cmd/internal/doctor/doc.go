// Package doctor looks for what keeps a node from starting or a cluster from serving, before somebody has to search for
// it.
//
// # What it is
//
// One command with a list of findings, each with what to do. On the machine of a node it looks at ports, disks, limits,
// secrets and the time zone, also before the first start; of a running cluster, at what its members say of themselves,
// of each other and of their clocks.
//
// # What it is not
//
// It changes nothing. It dials only addresses of the cluster file, and those that members of the cluster name. It is no
// monitoring: metrics see what comes and goes.
//
// # Flow
//
// command.go finds the cluster file, the nodes of this machine and the admin ports. machine.go and the files that it
// calls look at the machine, members.go asks the admin ports, names.go the NameServers, tier.go the object store.
// observe.go probes the ports of the running processes, and compares their settings with the file.
// exposure.go, access_control.go and private_files.go list what is open to whom. All write findings into one report
// (report.go).
//
// # Invariants
//
//  1. Each finding that is not ok says what to do, unless its own text does.
//  2. A file that it writes to measure the disk, or an object that it writes to probe the store, is removed before it
//     says anything.
//  3. What is not started yet is no fault.
//  4. A finding of the check "security" is at most a warning, so that it does not change the exit code.
//
// # Concurrency
//
// Admin ports are asked at the same time; the rest is one goroutine.
package doctor
