// Package process runs what serves: a NameServer, the members of a node, or both in one process.
//
// # What it is
//
// The conversion of a config.Config into the Options of broker, namesrv and console (options.go), the components that
// they make, the order in which they stop (services.go), and the supervisor that starts a broker again (supervise.go).
//
// # What it is not
//
// It reads no command line. It serves no request itself.
//
// # Flow
//
// RunNameServer, RunBroker and RunServer open the listeners (listeners.go: their own or those that a supervisor or
// systemd hands down), make the components and run them until SIGINT or SIGTERM. SIGHUP reads the configuration again
// (reload.go). SuperviseBroker holds the ports of clients and runs this program again as its child. In a pod, it also
// stands in for a stopped broker (supervise_pod.go).
//
// ready.go decides when a process is ready for clients, and gives all signals of that; health_socket.go has the one for
// containers. provision.go first creates the topics and consumer groups that the process starts with.
//
// A node has one member for each of its broker groups (member.go). placement.go decides from the cluster file which
// node leads which broker group, and preferred.go transfers leadership accordingly. balancing.go has the exceptions.
// Once the cluster has a layout, that replaces the peers of the file, and members start and stop while the process runs
// (layout.go).
//
// # Invariants
//
//  1. A process whose supervisor dies is killed by the kernel; two processes never serve one node.
//  2. After a wrong command line or configuration and when all its members are quarantined, no supervisor starts a
//     process again.
//  3. Clients, however many, leave descriptors for the log (spare.go).
//  4. The failure of a member stops no other member (member_restart.go). The process ends when none is left.
//
// # Concurrency
//
// Each component runs on a goroutine of its own and is waited for.
package process
