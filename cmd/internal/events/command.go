package events

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/when"
)

// followInterval is how often --follow asks for news.
const followInterval = time.Second

type options struct {
	admin           command.Admin
	output          command.Output
	since, from, to string
	limit           int
	follow, changes bool
}

// New returns the command.
func New(env command.Environment) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:   "events",
		Short: "Show the event history: elections, restarts, disks, membership and settings",
		Long: `Show the events of each broker group, oldest first. Events are replicated and kept for weeks, so they remain
available after the node that recorded them is gone.

An election event shows the previous leader, the cause, and for how long there was no leader. Times come from
the nodes' clocks.

A change has one row, and GROUP names the broker groups that recorded it. -o json lists each of their events.`,
		Example: `  raftmq events --since 2h
  raftmq events --from "2026-01-31 03:00" --to "2026-01-31 04:00"
  raftmq events --changes --since 24h
  raftmq events --follow --dir raftmq-dev`,
		Args: command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	o.admin.Add(cmd, env)
	o.output.Add(cmd)
	cmd.Flags().StringVar(&o.since, "since", "", "only events since this `TIME` or duration ago, such as 2h")
	cmd.Flags().StringVar(&o.from, "from", "", "same as --since, for use with --to")
	cmd.Flags().StringVar(&o.to, "to", "", "only events before this `TIME`")
	cmd.Flags().IntVar(&o.limit, "limit", 200, "maximum number of recent events per broker group, 1 to 10000")
	cmd.Flags().BoolVar(&o.changes, "changes", false, "only administrative changes, with the user and address that made them")
	cmd.Flags().BoolVarP(&o.follow, "follow", "f", false, "keep printing new events until interrupted")
	return cmd
}

func (o *options) run(cmd *cobra.Command) error {
	if err := o.output.Check(); err != nil {
		return err
	}
	if (o.since != "" && o.from != "") || (o.follow && o.to != "") {
		return command.Usagef("--since cannot be combined with --from, nor --follow with --to")
	}

	r := reader{cmd: cmd, admin: &o.admin, seen: map[string]uint64{}, waits: o.follow}
	r.query.Limit = o.limit
	if o.changes {
		r.query.Kinds = []string{"changes"}
	}
	if o.limit < 1 || o.limit > 10_000 {
		return command.Usagef("--limit %d: use a number from 1 to 10000", o.limit)
	}
	for _, flag := range []struct {
		name, text string
		to         *time.Time
	}{{"since", o.since, &r.query.From}, {"from", o.from, &r.query.From}, {"to", o.to, &r.query.To}} {
		if flag.text == "" {
			continue
		}
		at, err := when.Parse(flag.text, time.Now())
		if err != nil {
			return command.Usagef("--%s: %v", flag.name, err)
		}
		*flag.to = at
	}
	if !r.query.To.IsZero() && !r.query.From.Before(r.query.To) {
		return command.Usagef("--to %s is not after the start time, %s", when.Zoned(r.query.To), when.Zoned(r.query.From))
	}
	command.WarnOfFuture(cmd, r.query.From)

	all, err := r.read()
	if err != nil {
		return err
	}
	if !o.follow {
		return o.output.Print(cmd, all, func() { table(cmd.OutOrStdout(), all, r.groups) })
	}
	return o.goOn(cmd, &r, all)
}

// goOn prints what there is and what comes, a line each.
func (o *options) goOn(cmd *cobra.Command, r *reader, all []event) error {
	ctx, cancel := command.WhileWritable(cmd.Context())
	defer cancel()
	cmd.SetContext(ctx)
	tick := time.NewTicker(followInterval)
	defer tick.Stop()
	open := openRows{}
	for {
		if err := o.printNew(cmd.OutOrStdout(), all, open, r.groups); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		var err error
		if all, err = r.read(); err != nil && ctx.Err() == nil {
			fmt.Fprintln(cmd.ErrOrStderr(), "retrying:", command.Readable(err.Error()))
		}
	}
}

// printNew prints events for --follow. A row is printed again only if its text has changed.
func (o *options) printNew(out io.Writer, all []event, open openRows, groups int) error {
	if o.output.Format == "json" {
		for _, e := range all {
			if err := json.NewEncoder(out).Encode(e); err != nil {
				return err
			}
		}
		return nil
	}
	for _, r := range open.add(all) {
		if text := r.text(); text != r.printed {
			r.printed = text
			if _, err := fmt.Fprintf(out, "%s  %s  %s\n", when.Zoned(r.events[0].Time.Local()), command.Plain(r.groups(groups)), command.Plain(text)); err != nil {
				return err
			}
		}
	}
	return nil
}

func table(out io.Writer, all []event, groups int) {
	rows := [][]string{{"TIME", "GROUP", "WHAT HAPPENED"}}
	for _, r := range (openRows{}).add(all) {
		rows = append(rows, []string{when.Zoned(r.events[0].Time.Local()), r.groups(groups), r.text()})
	}
	command.Table(out, rows)
}

// byTime puts events in the order of their times, those of a group that came at the same time in that of their numbers.
func byTime(all []event) {
	slices.SortStableFunc(all, func(a, b event) int {
		if c := a.Time.Compare(b.Time); c != 0 || a.Group != b.Group {
			return c
		}
		return int(int64(a.Number) - int64(b.Number))
	})
}
