package quota

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
)

// New returns raftmq quota.
func New(env command.Environment) *cobra.Command {
	return command.Group("quota", "Limit the messages and bytes per second of users, topics and consumer groups", `  raftmq quota set User:shop --send-messages 1000 --send-bytes 10MiB
  raftmq quota set Group:reports --consume-bytes 50MB/s
  raftmq quota list`,
		newList(env), newSet(env), newDelete(env))
}

// limitFlags are the flags of quota set.
var limitFlags = []struct {
	flag, limit, usage string
}{
	{"send-messages", admin.LimitSendMessages, "`RATE` of messages that may be sent"},
	{"send-bytes", admin.LimitSendBytes, "`RATE` of bytes that may be sent"},
	{"consume-messages", admin.LimitConsumeMessages, "`RATE` of messages that may be consumed"},
	{"consume-bytes", admin.LimitConsumeBytes, "`RATE` of bytes that may be consumed"},
}

// quotaChange is the JSON output of the commands that change a quota.
type quotaChange struct {
	Subject string `json:"subject"`
	Change  string `json:"change"`
}

func newSet(env command.Environment) *cobra.Command {
	var f command.Client
	cmd := &cobra.Command{
		Use:   "set SUBJECT",
		Short: "Set or change a quota",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Set the limits given by flags, and keep the subject's other limits. SUBJECT is User:NAME, Topic:NAME or Group:NAME
(a consumer group), and must exist. Each broker group enforces the limits separately.

A RATE is per second unless it names another period: 500, 2.5k/s, 600/min, 10MiB, 80Mbit/s. The RATE unlimited removes
a limit.

A send over quota waits up to 500 ms and is then refused with code 215. A consumer over quota gets its messages later.`,
		Example: "  raftmq quota set User:shop --send-messages 1000 --send-bytes 10MiB\n  raftmq quota set Topic:orders --send-bytes unlimited",
		RunE: func(cmd *cobra.Command, args []string) error {
			subject, err := parseSubject(args[0])
			if err != nil {
				return err
			}
			limits, err := parseLimits(cmd, subject)
			if err != nil {
				return err
			}

			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				quotas, err := readQuotas(ctx, c, subject.String())
				if err != nil {
					return err
				}
				if !slices.ContainsFunc(quotas, func(q clusterQuota) bool { return q.SubjectExists }) {
					err := fmt.Errorf("%s does not exist; see: raftmq %s list", subject, strings.ToLower(subject.Kind))
					return client.ObjectKind(subject.Kind).NotFound(subject.Name, err)
				}
				for _, l := range limitFlags {
					if was := quotas[0].Limits[l.limit]; was > 0 && limits[l.limit] > 0 {
						fmt.Fprintf(cmd.ErrOrStderr(), "replacing the limit: --%s %s\n", l.flag, admin.FormatLimit(l.limit, was))
					}
				}
				return change(ctx, cmd, c, admin.CodeSetQuota, admin.QuotaHeader{Subject: subject.String(), Limits: limits}, "set")
			})
		},
	}

	f.Add(cmd, env)
	for _, l := range limitFlags {
		cmd.Flags().String(l.flag, "", l.usage)
	}
	return command.WithJSON(cmd)
}

func parseSubject(text string) (admin.QuotaSubject, error) {
	subject, err := admin.ParseQuotaSubject(text)
	if err != nil {
		return subject, command.Usagef("%w", err)
	}
	return subject, nil
}

// parseLimits returns the change that the flags of quota set describe.
func parseLimits(cmd *cobra.Command, subject admin.QuotaSubject) (limits admin.QuotaLimits, err error) {
	limits = admin.QuotaLimits{}
	for _, l := range limitFlags {
		if f := cmd.Flag(l.flag); f.Changed {
			if limits[l.limit], err = admin.ParseLimit(l.limit, f.Value.String()); err != nil {
				return nil, command.Usagef("invalid value %q for --%s: %w", f.Value.String(), l.flag, err)
			}
		}
	}
	if len(limits) == 0 {
		return nil, command.Usagef("nothing to set; add --send-messages, --send-bytes, --consume-messages or --consume-bytes")
	}
	if err := limits.Check(subject); err != nil {
		return nil, command.Usagef("%w", err)
	}
	return limits, nil
}

// change sends a request to every broker group, and reports that the quota was set or deleted.
func change(ctx context.Context, cmd *cobra.Command, c *client.Client, code int32, header admin.QuotaHeader, verb string) error {
	if err := admin.ChangeAll(ctx, c, "", admin.Request(code, &header, nil)); err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "quota of %s %s\n", header.Subject, verb)
	return command.PrintJSON(cmd, quotaChange{header.Subject, verb})
}

func newDelete(env command.Environment) *cobra.Command {
	var f command.Client
	cmd := &cobra.Command{
		Use:     "delete SUBJECT",
		Short:   "Remove all limits of a user, topic or consumer group",
		Args:    command.Usage(cobra.ExactArgs(1)),
		Long:    "Remove a quota. Deleting a user, topic or consumer group does not remove its quota; only this command does.",
		Example: "  raftmq quota delete User:shop",
		RunE: func(cmd *cobra.Command, args []string) error {
			subject, err := parseSubject(args[0])
			if err != nil {
				return err
			}
			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				quotas, err := readQuotas(ctx, c, subject.String())
				if err != nil {
					return err
				}
				if !slices.ContainsFunc(quotas, func(q clusterQuota) bool { return len(q.Limits) > 0 }) {
					return client.ObjectKind(subject.Kind).NotFound(subject.Name, fmt.Errorf("%s has no quota; see: raftmq quota list", subject))
				}
				return change(ctx, cmd, c, admin.CodeDeleteQuota, admin.QuotaHeader{Subject: subject.String()}, "deleted")
			})
		},
	}
	f.Add(cmd, env)
	return command.WithJSON(cmd)
}

// listedQuota is the JSON output of quota list. A limit that is not set is left out.
type listedQuota struct {
	Subject         string   `json:"subject"`
	SendMessages    float64  `json:"send_messages_per_second,omitempty"`
	SendBytes       float64  `json:"send_bytes_per_second,omitempty"`
	ConsumeMessages float64  `json:"consume_messages_per_second,omitempty"`
	ConsumeBytes    float64  `json:"consume_bytes_per_second,omitempty"`
	BrokerGroups    []string `json:"broker_groups"`
	Note            string   `json:"note,omitempty"`
}

func newList(env command.Environment) *cobra.Command {
	var f command.Client
	var output command.Output
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List quotas",
		Example: "  raftmq quota list\n  raftmq quota list -o json",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := output.Check(); err != nil {
				return err
			}
			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				quotas, err := readQuotas(ctx, c, "")
				if err != nil {
					return err
				}
				return printQuotas(cmd, &output, quotas)
			})
		},
	}
	f.Add(cmd, env)
	output.Add(cmd)
	return cmd
}

func printQuotas(cmd *cobra.Command, output *command.Output, quotas []clusterQuota) error {
	listed := make([]listedQuota, len(quotas))
	for i, q := range quotas {
		listed[i] = listedQuota{
			Subject:         q.Subject,
			SendMessages:    q.Limits[admin.LimitSendMessages],
			SendBytes:       q.Limits[admin.LimitSendBytes],
			ConsumeMessages: q.Limits[admin.LimitConsumeMessages],
			ConsumeBytes:    q.Limits[admin.LimitConsumeBytes],
			BrokerGroups:    q.brokerGroups,
			Note:            q.note(),
		}
	}
	return output.Print(cmd, listed, func() {
		rows := [][]string{{"SUBJECT", "SEND MESSAGES", "SEND BYTES", "CONSUME MESSAGES", "CONSUME BYTES", "NOTE"}}
		for _, q := range listed {
			rows = append(rows, []string{
				q.Subject, admin.FormatMessageRate(q.SendMessages), admin.FormatByteRate(q.SendBytes),
				admin.FormatMessageRate(q.ConsumeMessages), admin.FormatByteRate(q.ConsumeBytes), command.OrDash(q.Note),
			})
		}
		command.Table(cmd.OutOrStdout(), rows)
	})
}
