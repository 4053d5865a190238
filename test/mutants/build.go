package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// limit ends a test that its own timeout does not end.
const limit = 5 * time.Minute

// build is the test binary of one package, compiled with some source files replaced.
type build struct {
	dir string // has the binary, the replaced files and their overlay
}

// newBuild compiles the tests of pkg with files, which maps names to contents, in place of the project's files. The
// caller must call remove.
func newBuild(pkg string, files map[string]string) (*build, error) {
	dir, err := os.MkdirTemp("", "raftmq-mutant-")
	if err != nil {
		return nil, err
	}
	b := &build{dir}
	if err := b.compile(pkg, files); err != nil {
		b.remove()
		return nil, err
	}
	return b, nil
}

func (b *build) overlay() string { return filepath.Join(b.dir, "overlay.json") }
func (b *build) binary() string  { return filepath.Join(b.dir, "mutant.test") }
func (b *build) remove()         { _ = os.RemoveAll(b.dir) }

func (b *build) compile(pkg string, files map[string]string) error {
	replace := map[string]string{}
	for name, content := range files {
		original, err := filepath.Abs(name)
		if err != nil {
			return err
		}
		replace[original] = filepath.Join(b.dir, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(replace[original], []byte(content), 0o600); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return err
	}
	if err := os.WriteFile(b.overlay(), overlay, 0o600); err != nil {
		return err
	}
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", b.overlay(),
		"-o", b.binary(), "./"+pkg).CombinedOutput(); err != nil {
		return fmt.Errorf("does not compile: %w\n%s", err, out)
	}
	return nil
}

// testRun is the outcome of one run of a mutant's test.
type testRun struct {
	failed bool
	output string
	took   time.Duration
}

// test runs the test of m. In the shared build, active names the mutant to turn on, or none.
func (b *build) test(m *mutant, active string) (testRun, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	test := exec.CommandContext(ctx, b.binary(), append([]string{"-test.run", m.test, "-test.failfast", "-test.timeout", "3m"}, m.args...)...)
	test.Dir = m.pkg
	// A test that builds the program has to get the mutant, too. A property test must not save the failure that it is
	// expected to find.
	test.Env = append(os.Environ(), "TEST_BINARY=", "RAPID_NOFAILFILE=true", "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+b.overlay(), switchVariable+"="+active)
	began := time.Now()
	out, err := test.CombinedOutput()
	var exit *exec.ExitError
	hasResult := errors.As(err, &exit) && (exit.Exited() || ctx.Err() != nil) // a test that somebody else killed has found nothing
	if err != nil && !hasResult {
		return testRun{}, err
	}
	return testRun{failed: err != nil, output: string(out), took: time.Since(began)}, nil
}
