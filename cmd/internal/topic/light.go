package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// addLightProperties converts --lite-topic and --light-queue to properties of the messages.
func (o *topicProduceCommand) addLightProperties(cmd *cobra.Command) error {
	if cmd.Flags().Changed("lite-topic") {
		if err := topicattr.CheckLiteName(o.liteTopic); err != nil {
			return command.Usagef("--lite-topic %q: %w", o.liteTopic, err)
		}
		if cmd.Flags().Changed("broker") {
			return command.Usagef("--broker cannot be combined with --lite-topic, whose name chooses the broker group")
		}
		o.properties[message.PropertyLiteTopic] = o.liteTopic
	}
	var queues []string
	for _, name := range o.lightQueues {
		queues = append(queues, lightadmin.QueuePrefix+strings.TrimPrefix(name, lightadmin.QueuePrefix))
	}
	if len(queues) > 0 {
		o.properties[message.PropertyMultiDispatch] = strings.Join(queues, ",")
	}
	return nil
}

// NewLightConsume returns the command "raftmq light consume".
func NewLightConsume(env command.Environment) *cobra.Command {
	var f command.Client
	var output command.Output
	var from string
	var count int
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "consume NAME",
		Short: "Print the messages of a lite topic or light queue",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Print the messages of a lite topic (PARENT/NAME) or a light queue from all broker groups, until interrupted,
until --count messages are printed, or until none has arrived for --timeout (0 waits forever). The command
stores no offsets, and takes no message from a consumer.`,
		Example: "  raftmq light consume chat/session-17 --timeout 2s\n  raftmq light consume %LMQ%alice --from last -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			target, err := admin.ParseTarget(from, time.Now())
			if err != nil {
				return command.Usagef("--from: %w", err)
			}
			if err := output.Check(); err != nil {
				return err
			}
			ctx, cancel := command.WhileWritable(cmd.Context())
			defer cancel()
			return f.Connect(func(c *client.Client) error {
				p := newPrinter(ctx, cmd, output.Format == "json", count, timeout, cancel)
				defer p.idle.Stop()
				return pullLightQueues(ctx, cmd, c, p, lightadmin.ParseName(args[0]), target)
			})
		},
	}

	f.AddCluster(cmd, env)
	f.AddBroker(cmd)
	output.Add(cmd)
	cmd.Flags().StringVar(&from, "from", "first", "`WHERE` to start: first, last, a time or an offset")
	command.CompleteFlag(cmd, "from", "first", "last")
	cmd.Flags().IntVar(&count, "count", 0, "stop after `N` messages")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "stop when no message has arrived for this long")
	return cmd
}

// pullLightQueues reads a light queue in each broker group that may have it, on a goroutine of its own.
func pullLightQueues(ctx context.Context, cmd *cobra.Command, c *client.Client, p *printer, queue string, from admin.Target) error {
	brokers, err := lightBrokers(ctx, c, queue)
	if err != nil {
		return err
	}
	command.NoteAbsent(ctx, cmd, c)
	errs := make([]error, len(brokers))
	var wg sync.WaitGroup
	for i, name := range brokers {
		wg.Go(func() {
			reader := lightadmin.Reader{Leader: admin.RegisteredLeader(c, "", name)}
			if err := pullLightQueue(ctx, reader, p, client.Queue{Topic: queue, Broker: name}, from); err != nil && ctx.Err() == nil {
				errs[i] = err
				p.stop()
			}
		})
	}
	wg.Wait()
	return p.outcome(errors.Join(slices.CompactFunc(errs, sameText)...))
}

// lightBrokers returns the broker groups of a lite topic's parent, and all of them for any other light queue.
func lightBrokers(ctx context.Context, c *client.Client, queue string) (names []string, err error) {
	brokers, err := c.Admin().Cluster(ctx, "")
	if errors.Is(err, context.Canceled) { // see consumeRoute
		err = fmt.Errorf("cluster: %w", client.ErrNoNameServer)
	}
	if err != nil {
		return nil, err
	}
	for _, b := range brokers {
		names = append(names, b.Name)
	}
	if parent, _, isLite := topicattr.SplitLiteQueue(queue); isLite {
		route, err := consumeRoute(ctx, c, parent)
		if err != nil {
			return nil, err
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			return !slices.ContainsFunc(route.Brokers, func(b client.RouteBroker) bool { return b.Name == name })
		})
	}
	if len(names) == 0 {
		return nil, errors.New("no broker group that may have it is registered; see: raftmq cluster status")
	}
	return names, nil
}

// pullLightQueue prints messages until ctx ends. It repeats a request that a new leader may answer.
func pullLightQueue(ctx context.Context, reader lightadmin.Reader, p *printer, q client.Queue, from admin.Target) error {
	var at offset.Queue
	for started := false; ctx.Err() == nil; {
		var messages []*message.Message
		var err error
		if started {
			messages, at, err = reader.Pull(ctx, q.Topic, at)
		} else if at, err = from.Nearest(ctx, reader, q); err == nil {
			started = true
			continue
		}
		if client.IsUnauthorized(err) || slices.ContainsFunc(finalCodes, func(code int32) bool { return client.IsCode(err, code) }) {
			return err
		}
		if err != nil {
			p.warnRetry(err)
		}
		for _, m := range messages {
			if !p.print(q, m) {
				return nil
			}
		}
		if len(messages) == 0 {
			pause(ctx, consumePause)
		}
	}
	return nil
}

// finalCodes refuse a read of a light queue for a reason that waiting does not change.
var finalCodes = []int32{protocol.InvalidParameter, protocol.TopicNotExist, protocol.NoPermission}
