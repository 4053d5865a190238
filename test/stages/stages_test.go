package main

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// lockedBuffer is an output that several lanes may write to.
type lockedBuffer struct {
	mu sync.Mutex
	strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Builder.Write(p)
}

// runAndReport runs phases as main does.
func runAndReport(t *testing.T, phases ...phase) (output string, passed bool) {
	t.Helper()
	var out lockedBuffer
	r := runner{out: &out, logs: t.TempDir(), began: time.Now()}
	passed = report(&out, r.runPhases(t.Context(), phases), time.Since(r.began))
	return out.String(), passed
}

func wantAll(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("%q is missing from:\n%s", text, output)
		}
	}
}

func TestAFailedStageFailsTheRunAndStopsNoOther(t *testing.T) {
	bad, later := stage{name: "bad", script: "echo the cause; exit 3"}, phase{lanes: 1, stages: []stage{{name: "later", script: "true"}}}
	for name, first := range map[string]phase{
		"in a lane":         {lanes: 2, stages: []stage{bad}},
		"in the background": {lanes: 2, background: []stage{bad}},
	} {
		t.Run(name, func(t *testing.T) {
			output, passed := runAndReport(t, first, later)
			if passed {
				t.Error("the run passed")
			}
			wantAll(t, output, "the cause\n", "bad FAILED: exit status 3", "later passed", "To repeat it:\n  "+bad.script+"\n")
		})
	}
}

func TestAGateStopsTheRunOnlyAfterAFailure(t *testing.T) {
	later := phase{lanes: 1, stages: []stage{{name: "later", script: "true"}}}
	for script, want := range map[string]bool{"true": true, "false": false} {
		output, passed := runAndReport(t, phase{lanes: 1, gate: true, stages: []stage{{name: "gate", script: script}}}, later)
		if passed != want || strings.Contains(output, "later begins") != want {
			t.Errorf("after %q, passed is %v:\n%s", script, passed, output)
		}
	}
}

func TestLanesRunSideBySide(t *testing.T) {
	// Each stage waits for the files of all three.
	dir := t.TempDir()
	meet := func(name string) stage {
		return stage{name: name, script: "cd '" + dir + "' && touch " + name + " && until [ -e a -a -e b -a -e c ]; do sleep 0.1; done"}
	}
	if output, passed := runAndReport(t, phase{lanes: 2, stages: []stage{meet("a"), meet("b")}, background: []stage{meet("c")}}); !passed {
		t.Error(output)
	}
}

func TestProcessesOfTheProgramAreKilled(t *testing.T) {
	shell, err := os.ReadFile("/bin/sh")
	if _, noProc := os.Stat("/proc/self/exe"); err != nil || noProc != nil {
		t.Skip("needs /bin/sh and /proc")
	}
	program := filepath.Join(t.TempDir(), "sh")
	if err := os.WriteFile(program, shell, 0o700); err != nil {
		t.Fatal(err)
	}
	// start returns a shell that runs until its input is closed.
	start := func(path string) (*exec.Cmd, io.Closer) {
		cmd := exec.Command(path)
		input, err := cmd.StdinPipe()
		if err = errors.Join(err, cmd.Start()); err != nil {
			t.Fatal(err)
		}
		return cmd, input
	}
	ours, ourInput := start(program)
	other, otherInput := start("/bin/sh")
	killProcessesOf(program)
	ourInput.Close()
	otherInput.Close()
	if ourEnd, otherEnd := ours.Wait(), other.Wait(); ourEnd == nil || otherEnd != nil {
		t.Errorf("the program ended with %v, the other process with %v", ourEnd, otherEnd)
	}
}

func TestFailedGoTestsAreShownWithTheirCommand(t *testing.T) {
	tests := &goTest{dir: "../..", packages: "./test/stages/testdata/failing"}
	for _, tt := range []struct {
		name, env string
		want      []string
	}{
		{"a subtest fails", "FAIL=subtest", []string{"the cause", "-run '^(TestFails)$'", "tests: 1 passed, 1 failed, 1 skipped"}},
		{"the process ends in a test", "FAIL=exit", []string{"the last words", "-run '^(TestFails)$'", "tests: 1 passed, 1 failed, 0 skipped"}},
		{"TestMain fails", "FAIL=main", []string{"no cluster", "tests: 0 passed, 0 failed, 0 skipped"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tests.env = tt.env
			output, passed := runAndReport(t, phase{lanes: 1, stages: []stage{{name: "unit", tests: tests}}})
			if passed || strings.Contains(output, "chatter") {
				t.Errorf("passed: %v, or it shows the output of a test that passed:\n%s", passed, output)
			}
			wantAll(t, output, tt.want...)
		})
	}
}

func TestRepeatCommandsNameOnePackageEach(t *testing.T) {
	g := goTest{env: "A=1", dir: "test/compat", flags: "-race", packages: "./...", args: "-kills 2"}
	result := func(pkg, name, outcome string) testResult {
		return testResult{testID: testID{module + "/test/compat" + pkg, name}, outcome: outcome}
	}
	got := g.repeatCommands([]testResult{
		result("", "TestA", "fail"), result("", "TestB", "pass"), result("", "TestC", "fail"), result("", "", "fail"),
		result("/broken", "", "fail"), result("/fine", "", "pass"),
	})
	want := []string{
		"A=1 go test -C test/compat -count=1 -vet=off -race -run '^(TestA|TestC)$' . -kills 2",
		"A=1 go test -C test/compat -count=1 -vet=off -race ./broken -kills 2",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func stageNames(t *testing.T, target string, only ...string) []string {
	t.Helper()
	phases, err := plan(target, only)
	if err != nil {
		t.Fatal(err)
	}
	return namesOf(phases)
}

func TestEachFullTargetBeginsWithTheSmallerOne(t *testing.T) {
	t.Setenv("FULL", "1")
	for _, pair := range [][2]string{{"test", "ci"}, {"ci", "campaign"}} {
		smaller, larger := stageNames(t, pair[0]), stageNames(t, pair[1])
		smaller = slices.DeleteFunc(smaller, func(name string) bool { return name == "completeness" }) // it is about CI alone
		if len(larger) <= len(smaller) || !slices.Equal(smaller, larger[:len(smaller)]) {
			t.Errorf("%s has %v, %s has %v", pair[0], smaller, pair[1], larger)
		}
	}
}

func TestStagesAreChosenByName(t *testing.T) {
	if got, want := stageNames(t, "ci", "lint", "clients"), []string{"build", "lint", "clients"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if _, err := plan("ci", []string{"mutants"}); err == nil || !strings.Contains(err.Error(), `unknown stage "mutants"`) {
		t.Errorf("a stage of another target: %v", err)
	}
	if _, err := plan("all", nil); err == nil {
		t.Error("an unknown target is accepted")
	}
}
