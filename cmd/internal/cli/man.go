package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

func newMan() *cobra.Command {
	return command.WithJSON(&cobra.Command{
		Use:     "man DIRECTORY",
		Short:   "Write a man page for every command",
		Example: "  raftmq generate man ~/.local/share/man/man1",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			var files []string
			for left := []*cobra.Command{cmd.Root()}; len(left) > 0; left = append(left[1:], subcommands(left[0])...) {
				file := filepath.Join(args[0], manName(left[0])+".1")
				if err := os.WriteFile(file, []byte(manPage(left[0])), 0o644); err != nil {
					return err
				}
				files = append(files, file)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "wrote %d man pages into %s\n", len(files), args[0])
			return command.PrintJSON(cmd, map[string][]string{"files": files})
		},
	})
}

func subcommands(c *cobra.Command) (shown []*cobra.Command) {
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			shown = append(shown, sub)
		}
	}
	return shown
}

func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// manPage returns the help of a command in man(7) format. It has no date, so that releases are reproducible.
func manPage(c *cobra.Command) string {
	var page strings.Builder
	fmt.Fprintf(&page, ".TH %s 1 \"\" raftmq \"raftmq Manual\"\n.nh\n.ad l\n", strings.ToUpper(manName(c)))
	section := func(title, body string) {
		if body != "" {
			fmt.Fprintf(&page, ".SH %s\n%s", title, body)
		}
	}

	section("NAME", roffLine(manName(c)+" - "+c.Short))
	if c.HasSubCommands() {
		section("SYNOPSIS", roffLine(c.CommandPath()+" COMMAND [flags]"))
	} else {
		section("SYNOPSIS", roffLine(c.UseLine()))
	}
	section("DESCRIPTION", roffText(cmp.Or(c.Long, c.Short+".")))

	var commands, options string
	for _, sub := range subcommands(c) {
		commands += roffItem(manName(sub)+"(1)", sub.Short)
	}
	for line := range strings.Lines(c.LocalFlags().FlagUsages() + c.InheritedFlags().FlagUsages()) {
		if flag, meaning, ok := strings.Cut(strings.TrimSpace(line), "  "); ok && strings.HasPrefix(flag, "-") {
			options += roffItem(flag, strings.TrimSpace(meaning))
		} else {
			options += roffLine(strings.TrimSpace(line))
		}
	}

	section("COMMANDS", commands)
	section("OPTIONS", options)
	section("EXAMPLES", roffText(c.Example))
	if c.HasParent() {
		section("SEE ALSO", roffLine(manName(c.Parent())+"(1)"))
	}
	return page.String()
}

func roffItem(term, meaning string) string { return ".TP\n.B\n" + roffLine(term) + roffLine(meaning) }

// roffText fills paragraphs, and keeps indented lines as they are.
func roffText(text string) (out string) {
	for line := range strings.Lines(text) {
		switch line = strings.TrimRight(line, " \n"); {
		case line == "":
			out += ".PP\n"
		case line[0] == ' ' || line[0] == '\t':
			out += ".nf\n" + roffLine(line) + ".fi\n"
		default:
			out += roffLine(line)
		}
	}
	return strings.ReplaceAll(out, "\n.fi\n.nf\n", "\n")
}

// roffEscapes keep the characters that roff would interpret, or replace by ones that a shell does not understand.
var roffEscapes = map[rune]string{'\\': `\e`, '-': `\-`, '\'': `\(aq`, '`': `\(ga`, '~': `\(ti`, '^': `\(ha`}

func roffLine(text string) string {
	var line strings.Builder
	if strings.HasPrefix(text, ".") {
		line.WriteString(`\&`)
	}
	for _, r := range text {
		if r > '~' {
			fmt.Fprintf(&line, `\[u%04X]`, r)
		} else {
			line.WriteString(cmp.Or(roffEscapes[r], string(r)))
		}
	}
	return line.String() + "\n"
}
