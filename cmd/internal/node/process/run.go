package process

import (
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
)

// Options are what a process is started with.
type Options struct {
	Env    invocation.Environment
	Config *config.Loaded
	// Load reads the configuration again, with every SIGHUP.
	Load    func() (*config.Loaded, error)
	PidFile string // "" for none
	// Unlisted is the error of a node that is not in the cluster file. It stands unless the running cluster knows the
	// node.
	Unlisted error
	// SecondGRPC and RocketMQMetrics are the further listen addresses that RocketMQ's files ask for, or "".
	SecondGRPC, RocketMQMetrics string
	// File is the cluster file that Load reads, if a node is to notice edits of its addresses without a reload.
	File    string
	Initial Initial
	// ProxyDial, unless nil, is how a standalone proxy connects to the cluster, whatever the cluster file says of TLS.
	ProxyDial dialer
}
