package command

import (
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
)

// completionTimeout bounds what a shell waits for a cluster that does not answer.
const completionTimeout = time.Second

// FirstArgument completes the first argument by what words returns; where there is no cluster it returns nothing.
func FirstArgument(words func(cmd *cobra.Command) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		cmd.SetContext(ctx)
		return words(cmd), cobra.ShellCompDirectiveNoFileComp
	}
}

// LogLevels are those of log.level.
var LogLevels = []string{"trace", "debug", "info", "warn", "error"}

// CompleteFlag completes a flag that takes one of a few words.
func CompleteFlag(cmd *cobra.Command, flag string, words ...string) {
	cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

// CompleteTopics are the topics of the cluster without those of the system.
func (f *Client) CompleteTopics() cobra.CompletionFunc {
	return FirstArgument(func(cmd *cobra.Command) []string {
		var names []string
		f.Connect(func(c *client.Client) error {
			all, err1 := c.Admin().Topics(cmd.Context())
			brokers, err2 := c.Admin().Cluster(cmd.Context(), "")
			if err := errors.Join(err1, err2); err != nil {
				return err
			}
			names = slices.DeleteFunc(all, func(topic string) bool { return IsSystemTopic(topic, brokers) })
			slices.Sort(names)
			return nil
		})
		return names
	})
}

// CompleteTopicFlag completes a flag that takes a topic.
func (f *Client) CompleteTopicFlag(cmd *cobra.Command, flag string) {
	topics := f.CompleteTopics()
	cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return topics(cmd, nil, begun)
	})
}

// CompleteGroups are the consumer groups of the cluster.
func (f *Client) CompleteGroups() cobra.CompletionFunc {
	return FirstArgument(func(cmd *cobra.Command) (names []string) {
		f.Connect(func(c *client.Client) error {
			groups, err := c.Admin().Groups(cmd.Context(), "")
			for _, g := range groups {
				names = append(names, g.GroupName)
			}
			return err
		})
		return names
	})
}

// CompleteNodes are the nodes of the Raft groups that the admin ports know.
func (a *Admin) CompleteNodes() cobra.CompletionFunc {
	return FirstArgument(func(cmd *cobra.Command) []string {
		f, err := a.Look(cmd)
		if err != nil {
			return nil
		}
		var names []string
		for group, r := range f.Raft {
			for _, p := range r.Members {
				if a.Group == "" || a.Group == group {
					names = append(names, p.Node)
				}
			}
		}
		slices.Sort(names)
		return slices.Compact(names)
	})
}
