package command

import (
	"github.com/raftmq/raftmq/internal/hostport"
	"github.com/raftmq/raftmq/internal/shell"
)

// SetAsideDir is the subdirectory of a node's directory to which raft rejoin and raft recover move the data of replaced
// members.
const SetAsideDir = "set-aside"

// DataFlag returns " --data DIR" for a command line that is suggested to the user, or "" if dir is empty.
func DataFlag(dir string) string {
	if dir == "" {
		return ""
	}
	return " --data " + shell.Quote(dir)
}

// CheckHost returns a usage error unless host, the value of flag, is a name or address that other machines can dial.
func CheckHost(flag, host string) error {
	if hostport.CheckRemote(hostport.Join(host, 1)) != nil {
		return Usagef("%s: %q is not a host that other machines can connect to; use an IP address or name without a port, e.g. 10.0.0.10", flag, host)
	}
	return nil
}
