package command

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/raftmq/raftmq/config"
)

// Output is -o of a command that lists something.
type Output struct{ Format string }

// Add adds -o.
func (o *Output) Add(cmd *cobra.Command) {
	o.Format = "table"
	cmd.Flags().VarP(&formatFlag{output: o, cmd: cmd}, "output", "o", "output `FORMAT`: table, wide (not fitted to the terminal) or json")
	CompleteFlag(cmd, "output", "table", "wide", "json")
}

// formatFlag is the value of -o. Commands see "wide" as "table"; only their streams know the difference.
type formatFlag struct {
	output *Output
	cmd    *cobra.Command
}

func (f *formatFlag) Type() string   { return "string" }
func (f *formatFlag) String() string { return f.output.Format }

func (f *formatFlag) Set(format string) error {
	if s, ok := f.cmd.OutOrStdout().(*stream); ok {
		s.all.wide = format == "wide"
	}
	if format == "wide" {
		format = "table"
	}
	f.output.Format = format
	return nil
}

// Check is for commands that do something before they print.
func (o *Output) Check() error {
	if o.Format != "table" && o.Format != "json" {
		return Usagef("--output %s: use table or json, or wide for all columns", o.Format)
	}
	return nil
}

// Print writes v as JSON, or calls table.
func (o *Output) Print(cmd *cobra.Command, v any, table func()) error {
	if err := o.Check(); err != nil {
		return err
	}
	if o.Format == "table" {
		table()
		return nil
	}
	e := json.NewEncoder(cmd.OutOrStdout())
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// Plain is a text that anybody may have written, for a terminal: what is no character to be seen stands there as its escape.
func Plain(text string) string {
	var b strings.Builder
	for i, r := range text {
		_, size := utf8.DecodeRuneInString(text[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[i])
		case unicode.IsPrint(r) && r != utf8.RuneError:
			b.WriteRune(r)
		default:
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}

// IsTerminal reports whether f, an input or output of a command, is a terminal: then a person sees it.
func IsTerminal(f any) bool {
	if s, ok := f.(*stream); ok {
		f = s.to
	}
	file, ok := f.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// OrDash shows an empty cell.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// RoundSize shows a size to one digit after the point.
func RoundSize(n int64) string {
	for _, unit := range []config.Bytes{config.GiB, config.MiB, config.KiB} {
		if config.Bytes(n) >= unit {
			return fmt.Sprintf("%.1f%s", float64(n)/float64(unit), strings.TrimPrefix(unit.String(), "1"))
		}
	}
	return config.Bytes(n).String()
}
