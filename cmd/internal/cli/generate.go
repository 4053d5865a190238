package cli

import (
	"bytes"
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/boards"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/haproxy"
)

// newGenerate returns raftmq generate, with -o on its commands. Each of them prints one document.
func newGenerate(env command.Environment) *cobra.Command {
	generate := boards.New(env)
	for _, cmd := range generate.Commands() {
		var format string
		cmd.Flags().StringVarP(&format, "output", "o", "", "output `FORMAT`: json (default: the format that the tool expects)")
		command.CompleteFlag(cmd, "output", "json")

		run := cmd.RunE
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			if format == "" {
				return run(cmd, args)
			}
			if format != "json" {
				return command.Usagef("--output %s: use json", format)
			}
			var text bytes.Buffer
			cmd.SetOut(&text)
			if err := run(cmd, args); err != nil {
				return err
			}
			if json.Valid(text.Bytes()) {
				_, err := text.WriteTo(cmd.Root().OutOrStdout())
				return err
			}
			document, err := command.ParseYAML(text.Bytes())
			if err != nil {
				return err
			}
			return command.PrintJSON(cmd, document)
		}
	}

	generate.AddCommand(haproxy.New(env), newMan())
	return generate
}
