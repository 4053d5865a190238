package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/mqadmin"
)

// newMQAdmin hands its arguments on as they are: RocketMQ's options are no flags of ours.
func newMQAdmin(env command.Environment) *cobra.Command {
	return &cobra.Command{
		Use:                "mqadmin COMMAND",
		Short:              "Run common RocketMQ mqadmin commands, with the same options and columns",
		Example:            "  raftmq mqadmin clusterList\n  raftmq mqadmin updateTopic -c DefaultCluster -t orders\n  raftmq mqadmin help consumerProgress",
		DisableFlagParsing: true,
		ValidArgsFunction:  completeMQAdmin(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := mqadmin.Run(cmd.Context(), args, cmd.OutOrStdout(), cmd.ErrOrStderr(), func(namesrv string, do func(*client.Client) error) error {
				f := command.Client{Env: env, Namesrv: namesrv, Timeout: command.ClientTimeout, SkipContextUser: mqadmin.NamesBroker(args)}
				return f.Connect(do)
			})
			if errors.Is(err, mqadmin.ErrUsage) {
				return command.Usagef("%w", err)
			}
			return err
		},
	}
}

// completeMQAdmin completes commands and options, and the names of topics and consumer groups from the cluster.
func completeMQAdmin(env command.Environment) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		words, kind, namesrv := mqadmin.Complete(args)
		f := command.Client{Env: env, Namesrv: namesrv}
		switch kind {
		case "TOPIC":
			return f.CompleteTopics()(cmd, nil, begun)
		case "GROUP":
			return f.CompleteGroups()(cmd, nil, begun)
		case "FILE", "FOLDER":
			return nil, cobra.ShellCompDirectiveDefault
		case "BOOL":
			words = []string{"true", "false"}
		}
		return slices.DeleteFunc(words, func(word string) bool { return !strings.HasPrefix(word, begun) }), cobra.ShellCompDirectiveNoFileComp
	}
}
