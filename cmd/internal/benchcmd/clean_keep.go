package benchcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/benchname"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// withoutApplications leaves out what is used beyond the benchmark, and says so. A name of the user's proves nothing: a
// benchmark can read the topic "orders", and "orders-transactions" is also a name that a suite generates.
func (f *cleanFlags) withoutApplications(cmd *cobra.Command, c *client.Client, found leftovers) (leftovers, error) {
	unused := leftovers{Topics: []string{}, Groups: []string{}}
	isOtherTopic := func(topic string) bool {
		return !benchname.TopicDerivesFrom(f.topic, topic) && !benchname.IsTopic(topic) && !message.IsRetryTopic(topic)
	}
	for _, group := range found.Groups {
		topics, err := f.topicsOf(cmd.Context(), c, group)
		if err != nil {
			return unused, fmt.Errorf("topics of consumer group %s: %w", group, err)
		}
		if i := slices.IndexFunc(topics, isOtherTopic); i >= 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "keeping consumer group %s: it reads topic %s\n", group, command.Plain(topics[i]))
		} else {
			unused.Groups = append(unused.Groups, group)
		}
	}

	isOtherGroup := func(group string) bool {
		return !slices.Contains(unused.Groups, group) && !benchname.IsGroup(group) && group != message.ToolsConsumerGroup
	}
	for _, topic := range found.Topics {
		groups, err := f.groupsOf(cmd.Context(), c, topic)
		if err != nil {
			return unused, fmt.Errorf("consumer groups of topic %s: %w", topic, err)
		}
		if i := slices.IndexFunc(groups, isOtherGroup); i >= 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "keeping topic %s: consumer group %s reads it\n", topic, command.Plain(groups[i]))
		} else {
			unused.Topics = append(unused.Topics, topic)
		}
	}
	return unused, nil
}

// topicsOf returns the topics in which a consumer group has offsets, or none if it has one of the tool's own names.
func (f *cleanFlags) topicsOf(ctx context.Context, c *client.Client, group string) ([]string, error) {
	if benchname.IsGroup(group) {
		return nil, nil
	}
	return f.askLeaders(ctx, c, protocol.CodeQueryTopicsByConsumer, &protocol.GroupHeader{Group: group}, func(body []byte) ([]string, error) {
		var list protocol.TopicList
		err := list.Decode(body)
		return list.TopicList, err
	})
}

// groupsOf returns the consumer groups that read a topic. An application may also read one with the tool's own name.
func (f *cleanFlags) groupsOf(ctx context.Context, c *client.Client, topic string) ([]string, error) {
	decode := func(body []byte) ([]string, error) {
		var list protocol.GroupList
		err := list.Decode(body)
		return list.GroupList, err
	}
	reading, err := f.askLeaders(ctx, c, protocol.CodeQueryTopicConsumeByWho, &protocol.TopicHeader{Topic: topic}, decode)
	if err != nil {
		return nil, err
	}
	// A consumer group that broadcasts has no offsets, so only its subscription tells of it while its consumers are down.
	asked := admin.WithField{Header: &protocol.TopicHeader{Topic: topic}, Key: protocol.SubscribersField, Value: "true"}
	subscribed, err := f.askLeaders(ctx, c, protocol.CodeQueryTopicConsumeByWho, asked, decode)
	return append(reading, subscribed...), err
}

// askLeaders gathers the names with which the leaders answer. It skips those that lack the topic or the request.
func (f *cleanFlags) askLeaders(ctx context.Context, c *client.Client, code int32, header protocol.Header,
	decode func([]byte) ([]string, error)) (all []string, err error) {
	ctx, cancel := command.WithTimeout(ctx, f.client.Timeout)
	defer cancel()
	err = client.Insist(ctx, func() error {
		leaders, err := c.Admin().Leaders(ctx, "")
		for _, addr := range leaders {
			var names []string
			resp, err := c.Invoke(ctx, addr, code, header, nil)
			if err == nil {
				names, err = decode(resp.Body)
			}
			if err != nil && !client.IsCode(err, protocol.TopicNotExist, protocol.RequestCodeNotSupported) {
				return err
			}
			all = append(all, names...)
		}
		return err
	})
	return all, err
}
