package backup

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

func newVerify(env command.Environment) *cobra.Command {
	o := &command.Output{}
	cmd := &cobra.Command{
		Use:   "verify FILE...",
		Short: "Verify backups and show their contents",
		Long: `Verify every checksum and replay the log through the state machine, as a member does at startup. The command
writes nothing and needs no cluster. Use - as FILE for standard input.

The exit code is 0 if all backups are intact and 3 if one is not.`,
		Example: `  raftmq backup verify RaftNode00-20260102T030405Z.tar
  raftmq backup verify /backups/*-20260102T030405Z.tar
  zstd -dc RaftNode00.tar.zst | raftmq backup verify -`,
		Args: command.Usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Check(); err != nil {
				return err
			}
			intact := []*content{}
			var failures []error
			for _, name := range args {
				if c, err := verify(cmd.Context(), name, env.Stdin); err != nil {
					failures = append(failures, err)
				} else {
					intact = append(intact, c)
				}
			}
			if len(intact) == 0 {
				return errors.Join(failures...)
			}
			printAll := func() {
				for i, c := range intact {
					if i > 0 {
						fmt.Fprintln(cmd.OutOrStdout())
					}
					c.print(cmd.OutOrStdout())
				}
			}
			if len(args) == 1 {
				return o.Print(cmd, intact[0], printAll)
			}
			return errors.Join(append(failures, o.Print(cmd, contents{intact}, printAll))...)
		},
	}
	o.Add(cmd)
	return cmd
}

func verify(ctx context.Context, name string, stdin io.Reader) (*content, error) {
	in, err := openSource(ctx, name, stdin)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	c, err := readContent(name, in)
	if err != nil {
		return nil, unusable(name, err)
	}
	return c, nil
}
