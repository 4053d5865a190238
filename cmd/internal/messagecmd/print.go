package messagecmd

import (
	"fmt"
	"io"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin/msgtrace"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/when"
)

func printTraces(out io.Writer, found msgtrace.Result) {
	for i, t := range found.Messages {
		if i > 0 {
			fmt.Fprintln(out)
		}
		heading := fmt.Sprintf("Message %s  topic: %s  keys: %s  tag: %s", t.ID, t.Topic, command.OrDash(t.Keys), command.OrDash(t.Tag))
		fmt.Fprintln(out, command.Plain(heading))
		rows := [][]string{{"TIME", "CONSUMER GROUP", "WHAT HAPPENED"}}
		for _, s := range t.Steps {
			at := "-"
			if s.Kind == msgtrace.Pending {
				at = "now"
			} else if !s.Time.IsZero() {
				at = s.Time.Local().Format("2006-01-02 15:04:05.000 -07:00")
			}
			rows = append(rows, []string{at, command.OrDash(s.Group), describeStep(t.Origin, s)})
		}
		for _, d := range t.Groups {
			rows = append(rows, []string{"now", d.Group, describeStatus(d)})
		}
		if len(t.Groups) == 0 && t.Steps[len(t.Steps)-1].IsInTopic() {
			rows = append(rows, []string{"now", "-", "no consumer group that you may see consumes the topic"})
		}
		command.Table(out, rows)
	}
	if found.More {
		fmt.Fprintf(out, "\nThese are the newest %d messages with this key. Trace an older one by its ID.\n", msgtrace.MessagesMax)
	}
}

func describeStep(m msgtrace.Origin, s msgtrace.Step) string {
	switch s.Kind {
	case msgtrace.Sent:
		return "sent by " + m.Sender
	case msgtrace.Prepared:
		return "stored as a half message of producer group " + s.Producer
	case msgtrace.Committed:
		return "transaction committed"
	case msgtrace.RolledBack:
		return "transaction rolled back"
	case msgtrace.Abandoned:
		return "transaction abandoned: its producers gave no decision"
	case msgtrace.Scheduled:
		return "scheduled for " + local(s.Due)
	case msgtrace.Pending:
		if s.Due.IsZero() {
			return "waiting for a commit or rollback, after " + count(s.Checks, "check")
		}
		return "waiting for its delivery time"
	case msgtrace.Stored:
		return fmt.Sprintf("stored in queue %d of %s at offset %d", s.Queue, s.Broker, s.Offset)
	case msgtrace.Failed:
		return fmt.Sprintf("attempt %d failed; retry at %s", s.Attempts, local(s.Due))
	case msgtrace.Dead:
		return "moved to the dead-letter queue after " + count(int(s.Attempts), "attempt")
	case msgtrace.Resent:
		if s.IsInTopic() {
			return fmt.Sprintf("resent to the topic: queue %d of %s, offset %d", s.Queue, s.Broker, s.Offset)
		}
		return "resent to this consumer group"
	}
	return string(s.Kind)
}

func describeStatus(d msgtrace.Delivery) string {
	switch d.Fate {
	case broker.FateWaits:
		return "not consumed: " + count(int(d.Before), "message") + " ahead of it in the queue"
	case broker.FateUnattended:
		return "not consumed: no consumer is connected"
	case broker.FateDisabled:
		return "not consumed: the consumer group is paused"
	case broker.FateFiltered:
		return "filtered out by " + command.OrDash(d.Filter)
	case broker.FateSkipped:
		return "skipped by a consumer whose filter excludes it; replay it with: raftmq group reset " + shell.Quote(d.Group) + " --to skipped"
	case broker.FateTaken:
		return fmt.Sprintf("in flight: attempt %d is not acknowledged; invisible until %s", d.Deliveries, local(d.Due))
	case broker.FateRetry:
		return fmt.Sprintf("waiting for attempt %d, due at %s", d.Deliveries+1, local(d.Due))
	case broker.FateDead:
		return "dead letter"
	case broker.FatePassed:
		return "consumed, or skipped by an offset reset"
	case broker.FateBroadcast:
		return "unknown: broadcasting clients keep their own offsets"
	}
	return d.Fate
}

func local(t time.Time) string { return when.Zoned(t.Local()) }

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
