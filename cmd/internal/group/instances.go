package group

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// printInstances shows where the instances of a consumer group are not treated alike.
func printInstances(out io.Writer, group string, in protocol.GroupInstances) {
	for _, s := range in.Skips {
		fmt.Fprintf(out, "\nUp to %d messages of topic %s were skipped by %s, although %s subscribed to them.\n",
			s.Count, s.Topic, nameList(s.By), nameList(s.For))
		fmt.Fprintf(out, "Once all clients subscribe to them, replay them with: raftmq group reset %s --topic %s --to skipped\n",
			shell.Quote(group), shell.Quote(s.Topic))
	}

	if len(in.Filters) > 0 {
		rows := [][]string{{"TOPIC", "FILTER IN FORCE", "CLIENTS"}}
		for _, f := range in.Filters {
			rows = append(rows, []string{f.Topic, f.Filter, command.OrDash(nameList(f.Clients))})
		}
		fmt.Fprintln(out)
		command.Table(out, rows)
	}

	if len(in.Lags) > 0 {
		rows := [][]string{{"INSTANCE", "TOPIC", "LAG", "CONNECTED"}}
		for _, l := range in.Lags {
			rows = append(rows, []string{l.Client, l.Topic, number(l.Lag), strconv.FormatBool(l.Connected)})
		}
		fmt.Fprintln(out)
		command.Table(out, rows)
	}

	if len(in.AwaitReset) > 0 {
		fmt.Fprintf(out, "\nThese broadcasting clients have not followed the last offset reset yet: %s\n", nameList(in.AwaitReset))
	}
	if len(in.SharedIDs) > 0 {
		fmt.Fprintf(out, "\nThese clients share a client id, so they read the same queues: %s\nGive each its own instance name.\n", nameList(in.SharedIDs))
	}
}

func printMessageModel(out io.Writer, model string) {
	if model == topicattr.Broadcasting {
		fmt.Fprintln(out, "It broadcasts: each gRPC consumer gets every message from the time at which it joins.")
	}
}

func nameList(names []string) string { return command.Plain(strings.Join(names, ", ")) }
