package command

import (
	"encoding/json"
	"io"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
)

// WithJSON adds -o to a command that describes its work in sentences, and returns the command. With -o json the
// sentences go to standard error, so that standard output has only what PrintJSON writes.
func WithJSON(cmd *cobra.Command) *cobra.Command {
	var output Output
	output.Add(cmd)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if output.Format == "json" {
			cmd.SetOut(cmd.ErrOrStderr())
		}
		return output.Check()
	}
	return cmd
}

// PrintJSON writes the result of a command that was passed to WithJSON. It does nothing without -o json.
func PrintJSON(cmd *cobra.Command, result any) error {
	if !IsJSON(cmd) {
		return nil
	}
	e := json.NewEncoder(cmd.Root().OutOrStdout())
	e.SetIndent("", "  ")
	return e.Encode(result)
}

// IsJSON reports whether the command runs with -o json.
func IsJSON(cmd *cobra.Command) bool {
	f := cmd.Flag("output")
	return f != nil && f.Value.String() == "json"
}

// ParseYAML returns a YAML document as a value for PrintJSON.
func ParseYAML(text []byte) (map[string]any, error) {
	document := map[string]any{}
	err := yaml.Unmarshal(text, &document)
	return document, err
}

// asksForJSON reports whether the user gave -o json. It also looks at args, because parsing stops at the first wrong
// flag.
func asksForJSON(cmd *cobra.Command, args []string) bool {
	f := cmd.Flag("output")
	if f == nil && !cmd.HasSubCommands() { // with subcommands, the user has misspelled one
		return false
	}
	if f != nil && f.Changed {
		return f.Value.String() == "json"
	}
	for i, arg := range args {
		switch arg {
		case "--":
			return false
		case "-ojson", "-o=json", "--output=json":
			return true
		case "json":
			if i > 0 && (args[i-1] == "-o" || args[i-1] == "--output") {
				return true
			}
		}
	}
	return false
}

// reportJSON is Report as one line of JSON.
func reportJSON(out io.Writer, cmd *cobra.Command, err error) {
	var text strings.Builder
	Report(&text, cmd, err)
	if text.Len() == 0 {
		return
	}
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	e.Encode(struct {
		Error    string `json:"error"`
		ExitCode int    `json:"exit_code"`
	}{strings.TrimSpace(strings.TrimPrefix(text.String(), "error: ")), invocation.ExitCode(err)})
}
