package harness

import (
	"fmt"
	"testing"
	"time"
)

// ClusterFile describes broker groups that share the nodes n0 to n2, and one NameServer.
type ClusterFile struct {
	Groups int // at most nine
	// RaftTimeout is the heartbeat, election and lease timeout. A long one keeps a busy machine from causing elections.
	// Followers notice a killed leader without it.
	RaftTimeout time.Duration
	// Further lines of HCL: at the top level, in the namesrv block, and in each broker block.
	Top, Namesrv, Broker string
}

const brokerBlock = `broker "RaftNode%02d" {
  raft {
    heartbeat_timeout = %[2]q
    election_timeout  = %[2]q
    lease_timeout     = %[2]q
    secret            = "the-secret-of-a-test-cluster-on-loopback"
  }
  store {
    commitlog_file_size = "16MiB"
    disk_free_min       = "64MiB"
    disk_reserve        = "16MiB"
  }
  %s
`

// Write writes cluster.hcl into dir, with free ports. It returns the file's path and the NameServer's address.
func (f ClusterFile) Write(t *testing.T, dir string) (file, namesrv string) {
	t.Helper()
	bases := []int{FreeBase(t), FreeBase(t), FreeBase(t)} // each node has room for the ports of further broker groups
	at := func(node, port int) string { return fmt.Sprint("127.0.0.1:", bases[node]+port) }
	namesrv = at(0, PortSpan-1)
	text := fmt.Sprintf("%s\nnamesrv {\n  listen = %q\n  addrs = [%[2]q]\n  %s\n}\n", f.Top, namesrv, f.Namesrv)
	for g := range f.Groups {
		text += fmt.Sprintf(brokerBlock, g, f.RaftTimeout, f.Broker)
		for n := range bases { // a broker also listens two ports below its client port
			text += fmt.Sprintf("  peer \"n%d\" {\n    client = %q\n    raft = %q\n    admin = %q\n    grpc = %q\n  }\n",
				n, at(n, 10*g+2), at(n, 10*g+3), at(n, 4), at(n, 5))
		}
		text += "}\n"
	}
	return WriteFile(t, dir, "cluster.hcl", text), namesrv
}
