package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting/message"
)

// The clusters of a migration.
const (
	sideOld = "old"
	sideNew = "new"
)

// Check says whether one of the clusters can be stopped.
type Check struct {
	Cluster string   `json:"cluster"` // old or new
	CanStop bool     `json:"can_stop"`
	Needs   []Need   `json:"needs"`
	Unseen  []string `json:"unseen"` // what no request shows, so that the operator has to know it

	summary string // the summary of Needs, if there is a better one than the first
}

// Need is one reason to keep a cluster running.
type Need struct {
	// Kind is client, not_copied, removed, arrived, unread, no_offset, dead_letters, unknown, or a kind of [Waiting].
	Kind    string `json:"kind"`
	Count   int64  `json:"count,omitempty"` // the number of messages
	Text    string `json:"text"`
	Ignored bool   `json:"ignored,omitempty"` // because of an option, or because keeping the cluster would not help
}

const (
	needClient  = "client"
	needCopy    = "not_copied"
	needArrived = "arrived"
	needUnread  = "unread"
	needOffset  = "no_offset"
	needRemoved = "removed"
	needDead    = "dead_letters"
	needUnknown = "unknown"
)

const (
	unseenClients   = "clients that send the brokers no heartbeats, such as stopped jobs and some clients of a proxy"
	unseenProducers = "idle producers, which this release of RocketMQ cannot list"
)

// CheckOld says whether the old cluster has a client, or anything that is still to be copied. It changes nothing.
func (m *Mirror) CheckOld(ctx context.Context) (*Check, error) {
	old, _, _, err := m.look(ctx)
	if err != nil {
		return nil, err
	}
	c, err := m.checkClients(ctx, sideOld, old)
	if err != nil {
		return nil, err
	}
	c.Unseen = append(c.Unseen, "brokers that have been down since before the first copy", "what broadcasting 4.x consumers have read")

	r, err := m.Plan(ctx)
	if err == nil && c.CanStop && r.Left+r.Delayed == 0 {
		r, err = m.Plan(ctx) // only a second report shows the sends of an unlisted producer, which a running mirror copies
	}
	if err != nil {
		return nil, err
	}
	if c.CanStop && (r.Left+r.Delayed > 0 || r.Arrived != 0) {
		c.summary = r.line()
	}

	c.addUncopied(r)
	c.addPending(r, m.opts.IgnoreGivenUp)
	return c, nil
}

// checkFinished is CheckOld after Finish, which has passed that check and deleted the record of what was copied.
func (m *Mirror) checkFinished(ctx context.Context) (*Check, error) {
	old, err := read(ctx, m.from, true)
	if err != nil {
		return nil, fmt.Errorf("the old cluster: %w", err)
	}
	c, err := m.checkClients(ctx, sideOld, old)
	if err == nil {
		c.Unseen = append(c.Unseen, "messages that were sent to it after --finish")
	}
	return c, err
}

// checkClients begins a check of the cluster that m reads. The clients come first, so that the later steps see what one
// sends before it leaves.
func (m *Mirror) checkClients(ctx context.Context, side string, brokers []broker) (*Check, error) {
	c := &Check{Cluster: side, CanStop: true, Needs: []Need{}, Unseen: []string{unseenClients}}
	applications, err := m.applications(ctx, brokers)
	switch {
	case errors.Is(err, errNoProducerList):
		c.Unseen = append(c.Unseen, unseenProducers)
	case err != nil && len(applications) == 0:
		return nil, fmt.Errorf("the %s cluster: %w", side, err)
	case err != nil:
		c.Unseen = append(c.Unseen, err.Error())
	}

	connected := map[string]bool{}
	for _, a := range applications {
		connected[a.String()] = true
	}
	for _, name := range slices.Sorted(maps.Keys(connected)) {
		c.add(Need{Kind: needClient, Text: name + " is connected to it"})
	}
	return c, nil
}

func (c *Check) add(n Need) {
	c.Needs = append(c.Needs, n)
	c.CanStop = c.CanStop && n.Ignored
}

func (c *Check) addUncopied(r *Report) {
	for _, t := range r.Topics {
		if t.Left == 0 {
			continue
		}
		kind := needCopy
		if strings.HasPrefix(t.Topic, message.DLQPrefix) {
			kind = needDead
		}
		c.add(Need{Kind: kind, Count: t.Left, Text: "messages of topic " + t.Topic + " are not copied yet"})
	}
	if slices.ContainsFunc(r.queues, func(q measured) bool { return !q.exists }) {
		c.add(Need{Kind: needCopy, Text: "the new cluster lacks queues of the old one; run raftmq migrate without --finish or --can-stop first"})
	}
	missed := map[string]int64{}
	for _, q := range r.queues {
		missed[q.from.Topic] += q.missed
	}
	for _, t := range r.Topics {
		if n := missed[t.Topic]; n > 0 {
			c.add(Need{Kind: needRemoved, Count: n, Text: "its retention removed messages of topic " + t.Topic + " before they were copied", Ignored: true})
		}
	}
	if r.Arrived != 0 {
		c.add(Need{Kind: needArrived, Count: max(0, r.Arrived), Text: "messages arrived during the check"})
	}
}

// addPending adds what waits, and what could not be counted.
func (c *Check) addPending(r *Report, ignoreGivenUp bool) {
	for _, w := range r.Waiting {
		c.add(Need{Kind: w.Kind, Count: w.Count, Text: kindNames[w.Kind], Ignored: ignoreGivenUp && w.Kind == kindGivenUp})
	}
	if r.Left+r.Delayed == 0 { // by invariant 7, nothing that matters is unknown
		return
	}
	for _, why := range r.Unknown {
		c.add(Need{Kind: needUnknown, Text: why})
	}
}

func (c *Check) print(out io.Writer) {
	rows := [][]string{{"KIND", "MESSAGES", "REASON"}}
	for _, n := range c.Needs {
		count := "-"
		if n.Count > 0 {
			count = strconv.FormatInt(n.Count, 10)
		}
		if n.Ignored {
			n.Text += " (ignored)"
		}
		rows = append(rows, []string{n.Kind, count, reason(n.Text)})
	}
	if len(c.Needs) > 0 {
		command.Table(out, rows)
		fmt.Fprintln(out)
	}

	for _, what := range c.Unseen {
		fmt.Fprintln(out, "not checked:", reason(what))
	}
	if c.CanStop {
		fmt.Fprintf(out, "the %s cluster can be stopped\n", c.Cluster)
	}
}

// outcome is an error while the cluster is needed.
func (c *Check) outcome() error {
	for _, n := range c.Needs {
		if !n.Ignored {
			return command.Unhealthyf("the %s cluster is still needed: %s", c.Cluster, cmp.Or(c.summary, reason(n.Text)))
		}
	}
	return nil
}
