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
	"github.com/raftmq/raftmq/internal/usertext"
)

// file is what export writes and apply reads. A nil list means that the file says nothing about that kind.
type file struct {
	Scope     []string     `key:"scope"`
	Topics    []topic      `key:"topic"`
	Groups    []group      `key:"group"`
	Users     []user       `key:"user"`
	Quotas    []quotaBlock `key:"quota"`
	Overrides []override   `key:"broker_config"`
	KV        []kvEntry    `key:"kv"`

	At config.Place
}

func (f *file) isEmpty() bool {
	hasResources := f.Topics != nil || f.Groups != nil || f.Users != nil || f.Quotas != nil
	return !hasResources && f.Overrides == nil && f.KV == nil
}

// declaration is the content of all files of a run.
type declaration struct {
	file
	scoped  bool             // every file has a scope; otherwise none has
	manages map[string]scope // by kind, where the files that have this kind are complete
}

// beginsAsHCL matches a text whose first statement is a block or an assignment.
var beginsAsHCL = regexp.MustCompile(`^(\s|#.*\n)*(//|/\*|\w+\s*["={])`)

// readFiles returns the valid content of all files. The name - stands for standard input.
func readFiles(cmd *cobra.Command, environ, names []string) (*declaration, error) {
	var parts []file
	var problems config.Problems
	for _, name := range names {
		src, err := readFile(cmd, name)
		if err != nil {
			return nil, command.Usagef("--file: %w", err)
		}
		format := config.Format(name)
		if format != "yaml" && beginsAsHCL.MatchString(config.PlainText(src)) {
			format = "hcl"
		}
		var documents []file
		problems = append(problems, config.DecodeDocument(name, format, src, environ, &documents)...)
		for i := 1; i < len(documents); i++ { // a scope holds until the next one in its file
			if documents[i].Scope == nil {
				documents[i].Scope = documents[i-1].Scope
			}
		}
		parts = append(parts, documents...)
	}
	v := validation{cmd: cmd, problems: problems, seen: map[string]bool{}}
	d := v.join(parts)
	if len(v.problems) == 0 && !slices.ContainsFunc(parts, func(f file) bool { return !f.isEmpty() }) {
		return nil, command.Usagef("the file declares no topic, group, user or quota; raftmq export shows the format")
	}
	return d, refusal(v.problems)
}

func readFile(cmd *cobra.Command, name string) ([]byte, error) {
	if name == "-" {
		return readDocument(cmd.InOrStdin(), command.Encoding(cmd))
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readDocument(f, command.Encoding(cmd))
}

func readDocument(in io.Reader, encoding usertext.Encoding) ([]byte, error) {
	if encoding != "" {
		in = usertext.NewReader(in, encoding)
	}
	return config.ReadDocument(in)
}

// reporter records err, unless it is nil, as a problem with a key of the block at a place.
type reporter func(at config.Place, key string, err error)

// validation finds the problems that do not depend on the cluster, and reads the passwords.
type validation struct {
	cmd      *cobra.Command
	problems config.Problems
	seen     map[string]bool // by kind and name
}

func (v *validation) report(at config.Place, key string, err error) {
	if err != nil && len(v.problems) < problemsCounted {
		v.problems = append(v.problems, at.Problem(key, key+": "+err.Error()))
	}
}

// join validates the files or YAML documents of a run, and combines them.
func (v *validation) join(parts []file) *declaration {
	d := &declaration{
		manages: map[string]scope{},
		scoped:  slices.ContainsFunc(parts, func(f file) bool { return f.Scope != nil }),
	}
	for _, f := range parts {
		s := wholeCluster
		if f.Scope == nil {
			v.report(f.At, "scope", unless(!d.scoped || f.isEmpty(), "another file or a later document has one; give all a scope, or none"))
		} else if declared, err := parseScope(f.Scope); err != nil {
			v.report(f.At, "scope", err)
		} else {
			s = declared
		}
		v.validate(&f, s)

		for kind, listed := range map[string]bool{kindTopic: f.Topics != nil, kindGroup: f.Groups != nil, kindUser: f.Users != nil, kindQuota: f.Quotas != nil} {
			if listed {
				d.manages[kind] = append(d.manages[kind], s...)
			}
		}
		d.Topics, d.Groups = append(d.Topics, f.Topics...), append(d.Groups, f.Groups...)
		d.Users, d.Quotas = append(d.Users, f.Users...), append(d.Quotas, f.Quotas...)
		if f.Overrides != nil {
			d.Overrides = append(f.Overrides, d.Overrides...) // which is not nil even if it is empty
		}
		if f.KV != nil {
			d.KV = append(f.KV, d.KV...)
		}
	}
	return d
}

func (v *validation) validate(f *file, s scope) {
	claim := func(at config.Place, key, kind, name, subject string) {
		if name != "" {
			v.report(at, key, cmp.Or(unless(!v.seen[kind+" "+name], "%s %s is declared twice", kind, name),
				unless(s.has(subject), "%s %s is outside the scope of this file", kind, name)))
		}
		v.seen[kind+" "+name] = true
	}

	for i, t := range f.Topics {
		f.Topics[i].validate(v.report)
		claim(t.At, "name", kindTopic, t.Name, "Topic:"+t.Name)
	}
	for i, g := range f.Groups {
		g.warnOfLocalTime(v.cmd)
		f.Groups[i].validate(v.report)
		claim(g.At, "name", kindGroup, g.Name, "Group:"+g.Name)
	}
	for i, u := range f.Users {
		f.Users[i].validate(v.cmd, v.report)
		claim(u.At, "name", kindUser, u.Name, "User:"+u.Name)
	}
	for i := range f.Quotas {
		q := &f.Quotas[i]
		q.validate(v.report)
		claim(q.At, "subject", kindQuota, q.Subject, q.Subject)
	}
	for i := range f.Overrides {
		f.Overrides[i].validate(v.report)
	}
	for i := range f.KV {
		f.KV[i].validate(v.report)
	}

	for key, listed := range map[string]bool{kindOverride: f.Overrides != nil, kindKV: f.KV != nil} {
		v.report(f.At, key, unless(!listed || f.Scope == nil, "it affects the whole cluster, so it needs a file without a scope"))
	}
}

// One mistake in a generated file must not fill the terminal, or take long to report.
const (
	problemsMax     = 50   // that are shown
	problemsCounted = 1000 // after which validation stops looking
)

// refusal returns the error for the problems of a file, or nil if there are none.
func refusal(problems config.Problems) error {
	if len(problems) == 0 {
		return nil
	}
	slices.SortStableFunc(problems, func(a, b config.Problem) int { return cmp.Or(cmp.Compare(a.Origin, b.Origin), a.Line-b.Line) })
	rest := "and %d more"
	if len(problems) >= problemsCounted {
		rest = "and at least %d more"
	}
	if problems = slices.Compact(problems); len(problems) > problemsMax {
		problems = append(problems[:problemsMax], config.Problem{Message: fmt.Sprintf(rest, len(problems)-problemsMax)})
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
