package main

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"time"
)

const (
	idleScript = "scripts/measure/require-idle.sh"

	idleBeforeRun = 3 * time.Second
	idleAfterTurn = time.Second

	repeatsMax    = 2  // how often a disturbed turn is repeated
	busyChecksMax = 40 // how often a repetition may find the machine still busy; each check takes idleBeforeRun
)

// requireIdle watches the machine for d, during which nothing of this run may use the CPU. If the machine is busy, the
// error says how much.
func requireIdle(d time.Duration) error {
	cmd := exec.Command(idleScript, fmt.Sprint(d.Seconds()))
	cmd.Env = append(os.Environ(), "ALLOW_BUSY=") // only -allow-busy skips the check, because it also protects the docs
	out, err := cmd.CombinedOutput()
	if err != nil && len(out) > 0 {
		return errors.New(string(bytes.TrimSpace(out)))
	}
	return err
}

// takeUndisturbed takes a turn, and writes its samples to the results if the machine is idle afterwards. Otherwise it
// drops them, waits for the machine, and repeats the turn.
func (r *runner) takeUndisturbed(take func()) error {
	for repeats := 0; ; repeats++ {
		r.taken = nil
		take()

		// The kernel may still be cleaning up after the turn, so a second check decides.
		err := r.awaitIdle(idleAfterTurn, 2)
		if err == nil {
			break
		}
		if repeats == repeatsMax {
			return err
		}
		log.Printf("DISTURBED: %v; the turn will be repeated", err)
		if err := r.awaitIdle(idleBeforeRun, busyChecksMax); err != nil {
			return err
		}
	}

	for _, x := range r.taken {
		if err := r.results.Encode(x); err != nil {
			return err
		}
	}
	return nil
}

// awaitIdle succeeds as soon as one of so many checks of length d does.
func (r *runner) awaitIdle(d time.Duration, checks int) (err error) {
	defer r.java.suspend()()
	for range checks {
		if err = r.checkIdle(d); err == nil {
			break
		}
	}
	return err
}
