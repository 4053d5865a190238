package messagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/broker/filter"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/when"
)

type searchCommand struct {
	client      command.Client
	output      command.Output
	query       msgsearch.Query
	from, until string
	count       int
	resume      string
}

func newSearch(env command.Environment) *cobra.Command {
	o := &searchCommand{}
	cmd := &cobra.Command{
		Use:   "search TOPIC",
		Short: "Find the messages of a topic by time, tag, properties or text",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Print the messages that meet all conditions, as they are found. The brokers read the topic from its newest
message back into the archive, so a time range makes the search quicker. It needs the right to consume the topic.

After Ctrl-C, --count matches or a failure, the command says how to continue. It fails if it was interrupted, or
could not search a broker group. With -o json, each message is a line that raftmq topic produce can read.`,
		Example: `  raftmq message search orders --text "order 1017"
  raftmq message search orders --from 2h --tags refunded --sql "region = 'eu'" --count 10`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.check(); err != nil {
				return err
			}
			command.WarnOfFuture(cmd, o.query.From)
			return o.client.Connect(func(c *client.Client) error { return o.run(cmd, c, args[0]) })
		},
	}

	o.client.Add(cmd, env)
	o.client.AddBroker(cmd)
	o.output.Add(cmd)
	cmd.ValidArgsFunction = o.client.CompleteTopics()
	cmd.Flags().StringVar(&o.query.Text, "text", "", "`TEXT` in the body, the tag, a key, a property or the message id, in any letter case")
	cmd.Flags().StringVar(&o.query.Tags, "tags", "", "`TAGS`, such as \"a || b\"")
	cmd.Flags().StringVar(&o.query.SQL, "sql", "", "SQL92 `EXPRESSION` on the properties")
	cmd.Flags().StringVar(&o.from, "from", "", "stored at or after this `TIME`, such as 2h or \"2026-01-31 14:00\"")
	cmd.Flags().StringVar(&o.until, "until", "", "stored at or before this `TIME`")
	cmd.Flags().IntVar(&o.count, "count", 0, "stop after the newest `N` matches")
	cmd.Flags().StringVar(&o.resume, "continue", "", "continue at the `POSITION` that an earlier search has printed")
	return cmd
}

func (o *searchCommand) check() (err error) {
	if o.query.From, err = parseBound("--from", o.from); err != nil {
		return err
	}
	if o.query.Until, err = parseBound("--until", o.until); err != nil {
		return err
	}
	switch _, err := filter.Compile(o.query.SQL); {
	case err != nil && o.query.SQL != "":
		return command.Usagef("--sql: %w", err)
	case o.until != "" && o.query.Until.Before(o.query.From):
		return command.Usagef("--until %s is before --from %s", o.until, o.from)
	case o.count < 0:
		return command.Usagef("--count %d: must not be negative", o.count)
	}
	return o.output.Check()
}

func parseBound(flag, text string) (t time.Time, err error) {
	if text == "" {
		return t, nil
	}
	if t, err = when.Parse(text, time.Now()); err != nil {
		return t, command.Usagef("%s: %w", flag, err)
	}
	return t, nil
}

// searchPart is a broker group that has messages left to search.
type searchPart struct {
	broker, cursor string
	left           int64
	next           time.Time // see msgsearch.Progress; zero until the broker group has told
}

// exactMatchesMax is how many of the matches that --count asks for are the very newest. Each may take a request.
const exactMatchesMax = 1000

// notAsked stands for the time of the next message in a broker group that has not told it.
var notAsked = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// newestFirst sorts the parts by their next message. It returns the time down to which the first has the newest
// matches.
func newestFirst(parts []searchPart) (floor time.Time) {
	slices.SortStableFunc(parts, func(a, b searchPart) int { return cmp.Or(b.next, notAsked).Compare(cmp.Or(a.next, notAsked)) })
	if len(parts) > 1 {
		return cmp.Or(parts[1].next, notAsked)
	}
	return time.Time{}
}

// parts returns where the search begins. A broker group that is down is in no route, so all of them are asked.
func (o *searchCommand) parts(ctx context.Context, c *client.Client, topic string) (all []searchPart, _ error) {
	ctx, cancel := command.WithTimeout(ctx, o.client.Timeout)
	defer cancel()
	if _, err := c.Route(ctx, topic); err != nil {
		return nil, err
	}
	if o.resume != "" {
		for part := range strings.SplitSeq(o.resume, ",") {
			broker, cursor, ok := strings.Cut(part, ":")
			if !ok {
				return nil, command.Usagef("--continue: this is not a position that a search has printed")
			}
			all = append(all, searchPart{broker: broker, cursor: cursor})
		}
		return all, nil
	}
	leaders, err := admin.Registered(ctx, c, "")
	if err != nil {
		return nil, err
	}
	for _, leader := range leaders.All {
		all = append(all, searchPart{broker: leader.Name})
	}
	absent, err := c.Admin().Absent(ctx, "")
	for _, name := range absent {
		all = append(all, searchPart{broker: name})
	}
	return all, err
}

// run asks the broker groups in rounds, and prints their pages in turn.
func (o *searchCommand) run(cmd *cobra.Command, c *client.Client, topic string) error {
	ctx, cancel := command.WhileWritable(cmd.Context())
	defer cancel()
	waiting, err := o.parts(ctx, c, topic)
	if err != nil {
		return err
	}

	p := &searchPrinter{out: cmd.OutOrStdout(), notes: cmd.ErrOrStderr(), asJSON: o.output.Format == "json"}
	var failed []searchPart
	var failures []error
	matchesAreRare := false
	for len(waiting) > 0 && (o.count == 0 || p.matches < o.count) {
		queries := o.nextRound(waiting, p.matches, matchesAreRare)
		answers := o.askAll(ctx, c, topic, waiting, queries)
		if ctx.Err() != nil {
			failures = append(failures, errors.New("the search was stopped"))
			break
		}

		matchesAreRare = len(answers[0].page.Matches) == 0 && answers[0].page.Searched > 0
		for i, answer := range answers {
			part, page := waiting[0], answer.page
			switch waiting = waiting[1:]; {
			case client.IsUnauthorized(answer.err):
				p.clearProgress()
				return answer.err
			case answer.err != nil:
				failed = append(failed, part)
				failures = append(failures, fmt.Errorf("broker group %s was not searched to its end: %w", part.broker, answer.err))
				continue
			case o.count > 0 && i > 0 && len(page.Matches) > 0: // they are found again when their turn has come
				waiting = append(waiting, part)
				continue
			case page.Cursor != "":
				waiting = append(waiting, searchPart{part.broker, page.Cursor, page.Left, cmp.Or(page.Next, part.next)})
			}
			if err := p.print(part.broker, page, waiting); err != nil {
				return err
			}
		}
	}

	p.finish(waiting)
	var positions []string
	for _, part := range slices.Concat(waiting, failed) {
		positions = append(positions, part.broker+":"+part.cursor)
	}
	if len(positions) > 0 {
		fmt.Fprintln(p.notes, "To search the rest, add: --continue", shell.Quote(strings.Join(positions, ",")))
	}
	return errors.Join(failures...)
}

// nextRound returns the queries for the first parts of waiting, which it may sort. Without --count, all are asked. With
// it, only the broker group with the newest message may deliver matches. While those are rare, the others search on up
// to their next one.
func (o *searchCommand) nextRound(waiting []searchPart, matches int, matchesAreRare bool) []msgsearch.Query {
	queries := slices.Repeat([]msgsearch.Query{o.query}, len(waiting))
	if o.count == 0 {
		return queries
	}
	for i := range queries {
		queries[i].Limit, queries[i].Floor = 1, notAsked
	}
	first := &queries[0]
	first.Limit, first.Floor = o.count-matches, newestFirst(waiting)
	if first.Limit > exactMatchesMax {
		first.Floor = time.Time{}
	}
	if !matchesAreRare {
		return queries[:1]
	}
	return queries
}

type searchAnswer struct {
	page msgsearch.Page
	err  error
}

// askAll sends each query to the part at the same index, all at once.
func (o *searchCommand) askAll(ctx context.Context, c *client.Client, topic string, parts []searchPart, queries []msgsearch.Query) []searchAnswer {
	answers := make([]searchAnswer, len(queries))
	var asking sync.WaitGroup
	for i, q := range queries {
		asking.Go(func() { answers[i].page, answers[i].err = o.ask(ctx, c, topic, parts[i], q) })
	}
	asking.Wait()
	return answers
}

func (o *searchCommand) ask(ctx context.Context, c *client.Client, topic string, part searchPart, q msgsearch.Query) (page msgsearch.Page, _ error) {
	q.Cursor = part.cursor
	leaders := []admin.Leader{admin.RegisteredLeader(c, "", part.broker)}
	results := admin.EachLeader(ctx, leaders, admin.Policy{Retry: true, Timeout: o.client.Timeout}, func(ctx context.Context, l admin.Leader) (err error) {
		page, err = msgsearch.Ask(ctx, l, topic, q)
		return err
	})
	return page, results[0].Err
}
