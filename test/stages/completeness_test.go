package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// inModule makes a new directory with a module of our name the current one.
func inModule(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"go.mod": "module " + module + "\n\ngo 1.24\n"})
	writeFiles(t, files)
}

func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

const testsOfEveryKind = `package a
import "testing"
func long(t *testing.T) { if testing.Short() { t.Skip() } }
func TestShort(t *testing.T) {}
func TestLong(t *testing.T) { long(t) }
func TestLongPart(t *testing.T) { t.Run("short", TestShort); t.Run("long", long) }
func TestProperty(t *testing.T) { t.Log("[rapid] OK, passed 20 tests") }
func TestSkipped(t *testing.T) { t.Skip() }
func TestAllPartsSkipped(t *testing.T) { t.Run("only", TestSkipped) }
func Testify() {}
func Example() {}
`

func TestTheRestIsWhatTheShortTestsLeftOut(t *testing.T) {
	t.Setenv("REQUIRE", "1")
	inModule(t, map[string]string{"a/a_test.go": testsOfEveryKind, "a/tagged_test.go": "//go:build rare\n\npackage a\nfunc FuzzTagged() {}"})
	r := runner{out: io.Discard, logs: t.TempDir(), ledger: &ledger{t.TempDir(), "one source"}}
	passes := func(name string, g goTest, want ...string) {
		t.Helper()
		res := r.runStage(t.Context(), stage{name: name, tests: &g}, normalPriority)
		var got []string
		for _, test := range res.tests {
			if test.ran() {
				got = append(got, test.name)
			}
		}
		if res.err != nil || !slices.Equal(got, want) {
			t.Errorf("%s ran %v (%v), want %v", name, got, res.err, want)
		}
	}
	rest := goTest{packages: "./...", remainder: true}
	passes("test", goTest{flags: "-short", packages: "./..."}, "TestShort", "TestLongPart", "TestProperty")
	passes("rest", rest, "TestLong", "TestLongPart", "TestProperty")

	var out strings.Builder
	want := "a FuzzTagged\na TestAllPartsSkipped\na TestSkipped\n7 tests are declared, 4 ran, and 3 are not accounted for\n"
	if err := checkCompleteness(&out, r.ledger); err == nil || out.String() != want {
		t.Errorf("the check ended with %v, and printed:\n%s", err, &out)
	}

	r.ledger.source = "another source"
	passes("rest", rest, "TestShort", "TestLong", "TestLongPart", "TestProperty")
}

func TestExemptionsNameTestsAndStagesThatExist(t *testing.T) {
	t.Setenv("FULL", "1")
	declared, err := declaredTests("../..")
	if err != nil {
		t.Fatal(err)
	}
	places := append(stageNames(t, "campaign"), byHand, someMachines)
	for _, e := range parseExemptions(elsewhereText) {
		if !slices.ContainsFunc(declared, e.matches) {
			t.Errorf("%s has no test %s", e.pkg, e.pattern)
		}
		if !slices.Contains(places, e.place) {
			t.Errorf("%s: there is no stage %s", e.pattern, e.place)
		}
	}
}

func TestTheHostedWorkflowRunsEveryStage(t *testing.T) {
	workflow, err := os.ReadFile("../../.github/workflows/ci.yml")
	if err != nil {
		t.Fatal(err)
	}
	words := strings.FieldsFunc(string(workflow), func(r rune) bool { return strings.ContainsRune(" \n[],", r) })
	for _, name := range stageNames(t, "ci") {
		if name != build.name && !slices.Contains(words, name) {
			t.Errorf("no job runs the stage %s", name)
		}
	}
}
