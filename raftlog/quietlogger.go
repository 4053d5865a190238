package raftlog

import (
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
)

// quietLogger is raft's logger. Raft reports every failed heartbeat and request to a member that is down as an error, several
// times a second; the Node says once that the member is unreachable, so these become debug lines.
type quietLogger struct{ hclog.Logger }

var repeated = [...]string{"failed to heartbeat to", "failed to appendEntries to", "failed to make requestVote RPC", "failed to pipeline appendEntries", "failed to start pipeline",
	"failed to append to logs"} // the disk is full, or the member stops: the Node reports both

func (l quietLogger) Error(msg string, args ...any) {
	for _, r := range repeated {
		if strings.HasPrefix(msg, r) {
			l.Logger.Debug(msg, args...)
			return
		}
	}
	l.Logger.Error(msg, args...)
}

// routine are warnings about what happens whenever a member starts or catches up. They looked like trouble at the very first start.
var routine = [...]string{"failed to get previous log", "appendEntries rejected, sending older logs", "skipping application of old log"}

func (l quietLogger) Warn(msg string, args ...any) {
	if slices.Contains(routine[:], msg) {
		l.Logger.Debug(msg, args...)
		return
	}
	l.Logger.Warn(msg, args...)
}
