package command

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/internal/when"
)

// WarnOfFuture prints a warning if a time range begins in the future, as 23:50 does shortly after midnight. An empty
// result would otherwise read as if nothing had happened.
func WarnOfFuture(cmd *cobra.Command, start time.Time) {
	if start.After(time.Now()) {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the time range begins in the future, at %s; give an earlier date, or a duration such as 2h\n", when.Zoned(start))
	}
}
