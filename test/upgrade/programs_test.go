//go:build linux

package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// release is a commit whose program users may run.
type release struct {
	commit   string
	features int    // how many of features it has
	program  string // its path
	missing  error  // why there is none
}

var releases = []*release{{commit: "dbf6e5a"}, {commit: "5c03f36", features: 3}}

// last is the last release, for tests to which the others add nothing.
var last = releases[len(releases)-1:]

// isFirst: it keeps no events, and owes groups less.
func (r *release) isFirst() bool { return r == releases[0] }

// present is the path of the present program.
var present string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "raftmq-upgrade-")
	if err == nil {
		err = build(dir)
	}
	code := 1
	if err == nil {
		code = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, err)
	}
	os.RemoveAll(dir)
	os.Exit(code)
}

// build builds the programs in dir.
func build(dir string) error {
	root := filepath.Join("..", "..")
	for _, r := range releases {
		if _, err := run(root, "git", "cat-file", "-e", r.commit+"^{commit}"); err != nil {
			r.missing = fmt.Errorf("the repository does not have the released commit %s", r.commit)
			continue
		}
		r.program = filepath.Join(dir, r.commit)
		archive, source := r.program+".tar", r.program+".source"
		if err := os.Mkdir(source, 0o755); err != nil {
			return err
		}
		if _, err := run(root, "git", "archive", "-o", archive, r.commit); err != nil {
			return err
		}
		if _, err := run(source, "tar", "-xf", archive); err != nil {
			return err
		}
		if err := buildProgram(source, r.program, r.commit); err != nil {
			return err
		}
	}
	present = filepath.Join(dir, "present")
	return buildProgram(root, present, "present")
}

// buildProgram builds a program that names its commit: two of one version are told apart by it.
func buildProgram(source, program, commit string) error {
	_, err := run(source, "go", "build", "-trimpath", "-ldflags", "-X github.com/raftmq/raftmq/internal/release.commit="+commit, "-o", program, "./cmd/raftmq")
	return err
}

// run runs a command and returns its output.
func run(dir string, line ...string) ([]byte, error) {
	var said bytes.Buffer
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "CGO_ENABLED=0"), &said
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%v: %w: %s%s", line, err, out, said.Bytes())
	}
	return out, err
}
