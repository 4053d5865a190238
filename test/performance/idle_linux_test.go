package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// useTicks makes each check of the machine see two cores that spend these ticks, in the columns of /proc/stat.
func useTicks(t *testing.T, ticks ...int) {
	dir := t.TempDir()
	const past = 5000 // in each column, so the machine has mostly been busy since its start
	before, after := "cpu ", "cpu "
	for _, n := range ticks {
		before += fmt.Sprint(" ", past)
		after += fmt.Sprint(" ", past+n)
	}
	write(t, filepath.Join(dir, "stat"), before+"\ncpu0\ncpu1\n")
	write(t, filepath.Join(dir, "sleep"), "#!/bin/sh\necho '"+after+"\ncpu0\ncpu1' >\"$PROC_STAT\"\n")
	t.Setenv("PROC_STAT", filepath.Join(dir, "stat"))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Chdir("../..")
}

func TestBusyMachineIsRefusedBeforeTheRun(t *testing.T) {
	useTicks(t, 60, 30, 40, 450, 0, 5, 15, 0)
	t.Setenv("ALLOW_BUSY", "1")
	const want = "the machine is busy: other processes used 0.50 of its 2 cores for 3 s, and a measurement allows 0.20"
	if err := measure(&options{}); err == nil || err.Error() != want {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestWaitingAndStolenTimeAreNotLoad(t *testing.T) {
	useTicks(t, 40, 0, 20, 240, 200, 0, 0, 100)
	if err := requireIdle(idleBeforeRun); err != nil {
		t.Error(err)
	}
}

func TestDisturbedTurnLeavesNoSamples(t *testing.T) {
	for _, tt := range []struct {
		name     string
		checks   string // what each check finds: b is busy and i is idle
		wantTake int    // the repetition whose sample is kept; 0 if the run ends
	}{
		{"an idle machine", "i", 1},
		{"the turn's own clean-up", "bi", 1},
		{"load that passes", "bb" + "bbi" + "i", 2},
		{"load that stays", strings.Repeat("b", 2+busyChecksMax), 0},
		{"load that returns with each turn", "bbi" + "bbi" + "bb", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var file strings.Builder
			checks, takes := 0, 0
			r := &runner{results: json.NewEncoder(&file), checkIdle: func(time.Duration) error {
				checks++
				if tt.checks[checks-1] == 'b' {
					return errors.New("busy")
				}
				return nil
			}}
			err := r.takeUndisturbed(func() {
				takes++
				r.record(&system{}, sample{Level: takes})
			})

			want := ""
			if tt.wantTake > 0 {
				want = fmt.Sprintf(`{"round":0,"system":"","section":"","level":%d}`+"\n", tt.wantTake)
			}
			if file.String() != want || (err == nil) != (want != "") {
				t.Errorf("got the samples %q and the error %v, want %q", &file, err, want)
			}
		})
	}
}
