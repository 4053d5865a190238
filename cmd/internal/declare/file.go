package declare

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
)

// file is what export writes and apply reads. A nil list means that the file says nothing about that kind.
type file struct {
	Topics []topic      `key:"topic"`
	Groups []group      `key:"group"`
	Users  []user       `key:"user"`
	Quotas []quotaBlock `key:"quota"`
}

// beginsAsHCL matches a text whose first statement is a block or an assignment.
var beginsAsHCL = regexp.MustCompile(`^(\s|#.*\n)*(//|/\*|\w+\s*["={])`)

// readFiles returns the valid content of all files. The name - stands for standard input.
func readFiles(cmd *cobra.Command, environ, names []string) (*file, error) {
	var f file
	var problems config.Problems
	for _, name := range names {
		read := os.ReadFile
		if name == "-" {
			read = func(string) ([]byte, error) { return io.ReadAll(cmd.InOrStdin()) }
		}
		src, err := read(name)
		if err != nil {
			return nil, command.Usagef("--file: %w", err)
		}
		format := config.Format(name)
		if format != "yaml" && beginsAsHCL.MatchString(config.PlainText(src)) {
			format = "hcl"
		}
		problems = append(problems, config.DecodeDocument(name, format, src, environ, &f)...)
	}
	if len(problems) == 0 && f.Topics == nil && f.Groups == nil && f.Users == nil && f.Quotas == nil {
		return nil, command.Usagef("the file declares no topic, group, user or quota; raftmq export shows the format")
	}
	return &f, refusal(append(problems, f.validate(cmd)...))
}

// reporter records err, unless it is nil, as a problem with a key of the block at a place.
type reporter func(at config.Place, key string, err error)

// validate finds the problems that do not depend on the cluster, and reads the passwords.
func (f *file) validate(cmd *cobra.Command) (problems config.Problems) {
	report := func(at config.Place, key string, err error) {
		if err != nil {
			problems = append(problems, at.Problem(key, key+": "+err.Error()))
		}
	}
	seen := map[[2]string]bool{}
	once := func(at config.Place, key, kind, name string) {
		report(at, key, unless(name == "" || !seen[[2]string{kind, name}], "%s %s is declared twice", kind, name))
		seen[[2]string{kind, name}] = true
	}
	for i, t := range f.Topics {
		f.Topics[i].validate(report)
		once(t.At, "name", kindTopic, t.Name)
	}
	for _, g := range f.Groups {
		g.validate(report)
		once(g.At, "name", kindGroup, g.Name)
	}
	for i, u := range f.Users {
		f.Users[i].validate(cmd, report)
		once(u.At, "name", kindUser, u.Name)
	}
	for i := range f.Quotas {
		q := &f.Quotas[i]
		q.validate(report)
		once(q.At, "subject", kindQuota, q.Subject)
	}
	return problems
}

// problemsMax keeps one mistake in a generated file from filling the terminal.
const problemsMax = 50

// refusal returns the error for the problems of a file, or nil if there are none.
func refusal(problems config.Problems) error {
	if len(problems) == 0 {
		return nil
	}
	slices.SortStableFunc(problems, func(a, b config.Problem) int { return cmp.Or(cmp.Compare(a.Origin, b.Origin), a.Line-b.Line) })
	if problems = slices.Compact(problems); len(problems) > problemsMax {
		problems = append(problems[:problemsMax], config.Problem{Message: fmt.Sprintf("and %d more", len(problems)-problemsMax)})
	}
	return &command.ExitError{Code: command.ExitUsage, Err: errors.New(problems.Error() + "\nnothing was changed")}
}

func unless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// valueOr returns the value of an optional key.
func valueOr[T any](key *T, omitted T) T { return *cmp.Or(key, &omitted) }

// unlessDefault is the inverse of valueOr.
func unlessDefault[T comparable](value, omitted T) *T {
	if value == omitted {
		return nil
	}
	return &value
}

// attributeChanges returns the +name and -name entries that turn one set of attributes into another.
func attributeChanges(from, to map[string]string) map[string]string {
	changes := map[string]string{}
	for name := range from {
		if to[name] == "" {
			changes["-"+name] = ""
		}
	}
	for name, value := range to {
		if value != "" && value != from[name] {
			changes["+"+name] = value
		}
	}
	return changes
}

// otherAttributes returns the attributes that have no key of their own in keys.
func otherAttributes(attributes, keys map[string]string) map[string]string {
	others := map[string]string{}
	for name, value := range attributes {
		if keys[name] == "" && value != "" {
			others[name] = value
		}
	}
	return others
}

func validateAttributes(at config.Place, attributes, keys map[string]string, report reporter) {
	for name := range attributes {
		report(at, "attributes", unless(keys[name] == "", "set %s with the key %s", name, keys[name]))
	}
}
