package topic

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/when"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
)

type topicExtractCommand struct {
	topic, from, format string
}

func newTopicExtract() *cobra.Command {
	o := &topicExtractCommand{}
	cmd := &cobra.Command{
		Use:   "extract DIR",
		Short: "Print the messages in the directory of a stopped member",
		Long: `Print the messages in the log of a stopped member, or in data that was set aside, as JSON lines. They can be sent
again with raftmq topic produce --input json. Nothing is modified, and no cluster is needed.

The last messages may never have been acknowledged. Scheduled and transactional messages appear under a system
topic, and under their own once they were due or committed. Older messages that compaction has kept, or that were
carried forward unread, come first.`,
		Example: `  raftmq topic extract /var/lib/raftmq/n0/set-aside/RaftNode00-20260131T140000.000Z --from "2026-01-31 13:55"
  raftmq topic extract DIR --topic orders --from 10m | raftmq topic produce orders --input json`,
		Args: command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd, filepath.ToSlash(args[0])) },
	}
	cmd.Flags().StringVarP(&o.format, "output", "o", "json", "output `FORMAT`: only json")
	command.CompleteFlag(cmd, "output", "json")
	cmd.Flags().StringVar(&o.topic, "topic", "", "print only the messages of this `TOPIC`")
	cmd.Flags().StringVar(&o.from, "from", "", "print only the messages stored since `TIME`, such as 2h or \"2026-01-31 14:00\"")
	return cmd
}

func (o *topicExtractCommand) run(cmd *cobra.Command, dir string) (err error) {
	if o.format != "json" {
		return command.Usagef("--output %s: the only format is json", o.format)
	}
	var from time.Time
	if o.from != "" {
		if from, err = when.Parse(o.from, time.Now()); err != nil {
			return command.Usagef("--from: %w", err)
		}
		command.WarnOfFuture(cmd, from)
	}

	group, err := raftlog.StoredGroup(vfs.OS(), dir)
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	} else if group == "" {
		return command.Usagef("%s is not the directory of a member, such as data_dir/NODE/GROUP or one in data_dir/NODE/set-aside", dir)
	}

	out := msgformat.NewEncoder(cmd.OutOrStdout())
	return state.ExtractMessages(vfs.OS(), dir, func(stored []byte, at offset.Queue) error {
		m, _, err := message.DecodeStored(stored)
		isOtherTopic := o.topic != "" && m.Topic != o.topic
		if err != nil || isOtherTopic || time.UnixMilli(m.StoreTimestamp).Before(from) {
			return err
		}
		m.QueueOffset = at
		v := command.ViewMessage(client.Queue{Broker: group, ID: m.QueueID}, &m)
		v.Topic = m.Topic
		return out.Encode(v.JSON())
	})
}
