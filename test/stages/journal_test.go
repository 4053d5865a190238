package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// interrupter is an output that ends a run when a text is printed.
type interrupter struct {
	at     string
	cancel func()
}

func (i interrupter) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(i.at)) {
		i.cancel()
	}
	return len(p), nil
}

func TestACampaignResumesAfterAnInterruption(t *testing.T) {
	dir := t.TempDir()
	ran, p := filepath.Join(dir, "ran"), phase{lanes: 1}
	for _, name := range []string{"build", "good", "bad", "last"} {
		p.stages = append(p.stages, stage{name: name, script: "echo " + name + " >>" + ran + "; [ " + name + " != bad ]"})
	}
	for _, step := range []struct{ what, source, interruptAt, want string }{
		{"the first run", "a", "last begins", "build good bad"},
		{"a run of another source", "b", "bad begins", "build good"},
		{"the resumed run", "a", "never", "build last"},
		{"the run after a finished one", "a", "never", "build good bad last"},
	} {
		os.Remove(ran)
		ctx, cancel := context.WithCancel(t.Context())
		r := runner{out: interrupter{step.interruptAt, cancel}, logs: dir, journal: &journal{dir, step.source}}
		passed := report(io.Discard, r.runPhases(ctx, []phase{p}), 0)
		cancel()
		text, _ := os.ReadFile(ran)
		if got := strings.Join(strings.Fields(string(text)), " "); got != step.want || passed {
			t.Errorf("%s ran %q, want %q; passed: %t", step.what, got, step.want, passed)
		}
	}
}

func TestTheCampaignSamplesUnlessItIsFull(t *testing.T) {
	t.Setenv("HOURS", "")
	for full, want := range map[string][]string{
		"":  {"mutants.sh -sample 40\n", "-lite-histories 30 ", "campaign.sh 0\n"},
		"1": {"mutants.sh\n", "-lite-histories 150 ", "campaign.sh 1\n"},
	} {
		t.Setenv("FULL", full)
		phases, err := plan("campaign", nil)
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		printPlan(&out, phases)
		wantAll(t, out.String(), want...)
	}
}

func TestCampaignsThatRunOutOfTimeTakeTurns(t *testing.T) {
	t.Run("in one phase", func(t *testing.T) { takeTurns(t, 3) })
	t.Run("in three phases", func(t *testing.T) { takeTurns(t, 1) })
}

func takeTurns(t *testing.T, stagesPerPhase int) {
	dir := t.TempDir()
	for _, step := range []struct {
		source, timeIsUpAt, postponed string
		passed                        bool
	}{
		{"a", "two begins", "two three", true},
		{"b", "three begins", "three one", true},
		{"c", "three begins", "one two", false}, // three had all the time
		{"d", "two begins", "two three", true},  // and does not take it again
		{"c", "never", "", false},               // its failure counts for that source
		{"c", "never", "", true},
	} {
		var phases []phase
		all := []stage{{name: "one", script: "true"}, {name: "two", script: "true"}, {name: "three", script: "true"}}
		for stages := range slices.Chunk(all, stagesPerPhase) {
			phases = append(phases, phase{lanes: 1, stages: stages})
		}
		ctx, cancel := context.WithCancelCause(t.Context())
		r := runner{out: interrupter{step.timeIsUpAt, func() { cancel(errTimeIsUp) }}, logs: dir, journal: &journal{dir, step.source}}
		results, postponed := r.runWithin(ctx, phases)
		cancel(nil)
		if got, passed := strings.Join(postponed, " "), report(io.Discard, results, 0); got != step.postponed || passed != step.passed {
			t.Errorf("%+v: postponed %q, passed %t", step, got, passed)
		}
	}
}

func TestOnlyFaultsBeforeTheTimeLimitCount(t *testing.T) {
	const output = "ok\n--- FAIL"
	for stop := range len(output) + 1 {
		ctx, cancel := context.WithCancel(t.Context())
		w := &faultWatcher{ctx: ctx}
		for i := range stop {
			io.WriteString(w, output[i:i+1])
		}
		cancel()
		io.WriteString(w, output[stop:])
		if w.found != (stop == len(output)) {
			t.Errorf("stopped after %q: found is %t", output[:stop], w.found)
		}
	}
}
