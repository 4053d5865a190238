package backup

import (
	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// New returns raftmq backup.
func New(env command.Environment) *cobra.Command {
	return command.Group("backup", "Back up a running broker group, verify a backup, or restore one", `  raftmq backup create /backups -c cluster.hcl
  raftmq backup verify /backups/RaftNode00-20260102T030405Z.tar
  raftmq backup restore /backups/RaftNode00-20260102T030405Z.tar -c new-cluster.hcl`,
		newCreate(env), newVerify(env), newPoints(env), newRestore(env))
}
