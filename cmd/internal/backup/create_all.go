package backup

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// createAll backs up each broker group into a file of its own in dir. The files carry the same time in their names. A
// broker group that fails does not keep the others from being backed up.
func (o *createCommand) createAll(cmd *cobra.Command, dir string, groups []string) error {
	now := time.Now()
	if fileFor(dir, groups[0], now) == dir {
		return command.Usagef("there are several broker groups; name an existing directory to back up all of them, or add --group %s", strings.Join(groups, "|"))
	}
	written, report := []*content{}, ""
	var failures []error
	for _, group := range groups {
		o.admin.Group = group
		c, said, err := o.create(cmd, dir, now)
		if err != nil {
			failures = append(failures, fmt.Errorf("broker group %s was not backed up: %v", group, err)) // %v: the command line was right
			continue
		}
		written, report = append(written, c), report+said
	}
	return errors.Join(append(failures, o.output.Print(cmd, contents{written}, func() { io.WriteString(cmd.OutOrStdout(), report) }))...)
}
