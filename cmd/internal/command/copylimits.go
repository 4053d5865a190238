package command

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/units"
)

// CopyLimits are the flags of the commands that copy a broker group's log to a new member.
type CopyLimits struct {
	Rate        *int64 // bytes per second, 0 for no limit; nil without the flag
	IgnoreSpace bool
}

// SpaceHint follows a refusal for lack of disk space.
var SpaceHint = remedy.Advise("add disk space first", remedy.ShortenRetention, remedy.IgnoreSpace)

// Add adds --rate and --ignore-space.
func (c *CopyLimits) Add(cmd *cobra.Command) {
	cmd.Flags().Var(rateFlag{c}, "rate", "copy at most `SIZE` per second to each new member, such as 50MiB, besides new messages; 0 is no limit")
	c.AddIgnoreSpace(cmd)
}

// AddIgnoreSpace adds only --ignore-space.
func (c *CopyLimits) AddIgnoreSpace(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.IgnoreSpace, "ignore-space", false, "go on even if a disk falls below store.disk_free_min, which may delete unread messages")
}

// BytesPerSecond returns the rate, or 0 for no limit.
func (c *CopyLimits) BytesPerSecond() int64 {
	if c.Rate == nil {
		return 0
	}
	return *c.Rate
}

type rateFlag struct{ *CopyLimits }

func (rateFlag) Type() string { return "rate" }

func (f rateFlag) String() string {
	if f.CopyLimits == nil || f.Rate == nil {
		return ""
	}
	return units.FormatSize(*f.Rate)
}

func (f rateFlag) Set(text string) error {
	if text == "0" {
		text = "0B"
	}
	size, err := units.ParseSize(strings.TrimSuffix(text, "/s"))
	if err == nil && size != 0 && size < 1<<10 {
		err = errors.New("give at least 1KiB, or 0 for no limit")
	}
	f.Rate = &size
	return err
}
