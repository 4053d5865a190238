package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/units"
)

// Usage turns the errors of an argument count check into usage errors. They name the missing or unexpected argument, or
// suggest a similar command.
func Usage(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if err == nil {
			return nil
		}
		if !cmd.HasSubCommands() {
			return Usagef("%s\nusage: %s\nsee: %s --help", wrongArguments(cmd, args, check), cmd.UseLine(), cmd.CommandPath())
		}
		if near := nearestCommand(cmd, args[0]); near != "" {
			return Usagef("%w\ndid you mean: %s %s\nsee: %[2]s --help", err, cmd.CommandPath(), near)
		}
		return Usagef("%w\nsee: %s --help", err, cmd.CommandPath())
	}
}

// wrongArguments describes why check rejects args. Cobra does not expose the limits of a check, so this tries shorter
// and longer argument lists.
func wrongArguments(cmd *cobra.Command, args []string, check cobra.PositionalArgs) string {
	for n := len(args) - 1; n >= 0; n-- {
		if check(cmd, args[:n]) != nil {
			continue
		}
		if c := cmd.Flags().ShorthandLookup("c"); c != nil && c.Changed {
			return fmt.Sprintf("unexpected argument %q%s", args[n], configHint(cmd, c))
		}
		return fmt.Sprintf("unexpected argument %q", args[n])
	}
	names := argumentNames(cmd)
	for n := len(args) + 1; n <= len(names); n++ {
		if check(cmd, names[:n]) != nil {
			continue
		}
		if n == len(args)+1 {
			return "missing argument " + names[n-1]
		}
		return "missing arguments " + strings.Join(names[len(args):n], " ")
	}
	return "wrong number of arguments"
}

// configHint is for a command in which -c is a switch, as it is in RocketMQ's benchmark, and not the cluster file.
// c is the flag that may have been meant as that.
func configHint(cmd *cobra.Command, c *pflag.Flag) string {
	if c.Shorthand != "c" || c.NoOptDefVal == "" || cmd.Flags().Lookup("config") == nil {
		return ""
	}
	return "; here -c is --" + c.Name + ", so give a cluster file with --config"
}

// argumentNames returns the positional arguments in the command's usage line, which come before its flags.
func argumentNames(cmd *cobra.Command) []string {
	positional, _, _ := strings.Cut(cmd.Use, " -")
	return strings.Fields(strings.ReplaceAll(positional, "...", ""))[1:]
}

func nearestCommand(parent *cobra.Command, word string) string {
	var names []string
	for _, c := range parent.Commands() {
		names = append(names, c.Name())
	}
	return config.Nearest(word, names)
}

// flagForms says which values each type of flag accepts. The parsers' own errors name Go functions.
var flagForms = map[string]string{
	"bool": "true or false", "duration": "a number with a unit, such as 500ms, 10s or 2m", "float64": "a number",
	"int": "a whole number", "int32": "a whole number", "int64": "a whole number", "intSlice": "whole numbers separated by commas", "stringToString": "NAME=VALUE",
	"encoding": "utf-8, utf-16le, utf-16be, gbk, gb18030, big5, shift_jis, euc-kr, latin1, or a code page such as windows-1251",
	"rate":     "a size of at least 1KiB, such as 50MiB, or 0 for no limit",
	"time":     "a time in the past, such as 2026-01-31 14:00 in this machine's zone, 2026-01-31T14:00:00+08:00, or 90m for that long ago",
}

// WrongFlag returns the usage error for a flag. It suggests a similar name for an unknown flag, and the accepted form
// for an invalid value.
func WrongFlag(cmd *cobra.Command, err error) error {
	var invalid *pflag.InvalidValueError
	if errors.As(err, &invalid) {
		if form := flagForms[invalid.GetFlag().Value.Type()]; form != "" {
			err = fmt.Errorf("invalid value %q for --%s: use %s%s", invalid.GetValue(), invalid.GetFlag().Name, form, configHint(cmd, invalid.GetFlag()))
			if ambiguous, ok := errors.AsType[*units.Error](invalid); ok && ambiguous.Fix != "" {
				err = fmt.Errorf("%w\n%w", err, ambiguous)
			}
		}
	}
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) {
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		if near := config.Nearest(unknown.GetSpecifiedName(), names); near != "" {
			return Usagef("%w\ndid you mean: --%s\nsee: %s --help", err, near, cmd.CommandPath())
		}
	}
	return Usagef("%w\nsee: %s --help", err, cmd.CommandPath())
}

// Given returns value if a flag is on the command line, and otherwise nil.
func Given[T any](cmd *cobra.Command, flag string, value T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}
	return &value
}
