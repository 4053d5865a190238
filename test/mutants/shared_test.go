package main

import (
	"os"
	"testing"

	"github.com/raftmq/raftmq/internal/race"
)

const sampleSource = `package sample

const limit = 3

type Queue[T any] struct{ items []T }

func (q *Queue[T]) Put(_ bool, items ...T) { q.items = append(q.items, items...) }

func (q *Queue[T]) Free() (n int) {
	n, spare := limit-len(q.items), 0
	if n < 0 {
		return 0
	}
	return n + spare
}

func Survive(failure *any) { *failure = recover() }
`

const sampleTests = `package sample

import "testing"

func TestFree(t *testing.T) {
	var q Queue[int]
	if q.Put(true, 1, 2); q.Free() != 1 {
		t.Fail()
	}
}

func TestSurvive(t *testing.T) {
	var failure any
	defer Survive(&failure)
	panic("on purpose")
}

func TestBroken(t *testing.T) { t.Fail() }
`

func TestVerdicts(t *testing.T) {
	if testing.Short() || race.Enabled {
		t.Skip("it compiles a module several times; scripts/lint.sh runs it")
	}
	t.Chdir(t.TempDir())
	for name, content := range map[string]string{"go.mod": "module sample\n\ngo 1.26\n", "sample.go": sampleSource, "sample_test.go": sampleTests} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	type outcome struct{ shared, found, refused bool }
	want := map[string]outcome{}
	var chosen []mutant
	for _, c := range []struct {
		name, is, becomes, test string
		want                    outcome
	}{
		{"in a function without results", "items...)", "items[1:]...)", "TestFree", outcome{shared: true, found: true}},
		{"in a function with a named result", "n + spare", "n + spare + 1", "TestFree", outcome{shared: true, found: true}},
		{"a survivor in the same function", "n < 0", "n < -1", "TestFree", outcome{shared: true}},
		{"in a constant", "limit = 3", "limit = 4", "TestFree", outcome{found: true}},
		{"a survivor in a function that recovers", "*failure = ", "_ = ", "TestSurvive", outcome{}},
		{"its test always fails", "return 0", "return 1", "TestBroken", outcome{shared: true, refused: true}},
		{"its test does not exist", "return 0", "return 2", "TestRenamed", outcome{shared: true, refused: true}},
	} {
		chosen, want[c.name] = append(chosen, mutant{name: c.name, file: "sample.go", is: c.is, becomes: c.becomes, pkg: ".", test: c.test}), c.want
	}
	_, shared, err := sharedSources(chosen)
	if err != nil {
		t.Fatal(err)
	}
	verdicts, err := try(chosen, 1)
	if err != nil {
		t.Fatal(err)
	}
	for v := range verdicts {
		name := v.mutant.name
		if got := (outcome{shared[name], v.failed, v.err != nil}); got != want[name] {
			t.Errorf("%s: got %+v, want %+v (error: %v)\n%s", name, got, want[name], v.err, v.output)
		}
		delete(want, name)
	}
	if len(want) > 0 {
		t.Errorf("no verdict for %v", want)
	}
}
