package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/progress"
	"github.com/raftmq/raftmq/raftlog"
)

// endingContext has ended after so many calls of Err.
type endingContext struct {
	context.Context
	checks int
}

func (c *endingContext) Value(any) any { return nil } // so that context.Cause calls Err

func (c *endingContext) Err() error {
	if c.checks--; c.checks < 0 {
		return context.Canceled
	}
	return nil
}

// Each run is interrupted a few entries after the last one.
func TestAnInterruptedVerificationContinues(t *testing.T) {
	const name = "format1.tar.gz"
	backup, err := io.ReadAll(openReleased(t, name))
	if err != nil {
		t.Fatal(err)
	}
	file, saved := filepath.Join(t.TempDir(), "backup.tar"), filepath.Join(t.TempDir(), "progress")
	want, err := readContent(file, bytes.NewReader(backup))
	if err != nil {
		t.Fatal(err)
	}
	inSteps := func(backup []byte) (c *content, runs int, err error) {
		if err := os.WriteFile(file, backup, 0o600); err != nil {
			t.Fatal(err)
		}
		for err = context.Canceled; errors.Is(err, context.Canceled) && runs < 100; runs++ {
			tracker, cmd := &progress.Tracker{}, &cobra.Command{}
			tracker.AddFlag(cmd)
			cmd.SetErr(io.Discard)
			if err := errors.Join(cmd.Flags().Set("resume", saved), tracker.Begin(cmd)); err != nil {
				t.Fatal(err)
			}
			c, err = verify(&endingContext{Context: t.Context(), checks: 7}, tracker, file, nil)
		}
		return c, runs, errors.Join(err, os.Remove(saved))
	}
	if got, runs, err := inSteps(backup); err != nil || runs < 5 || !reflect.DeepEqual(got, want) {
		t.Errorf("%d runs give %+v, %v; want %+v", runs, got, err, want)
	}
	sum := strings.LastIndex(string(backup), "  log") - 1
	backup[sum] ^= 1
	if _, runs, err := inSteps(backup); !errors.Is(err, raftlog.ErrBackup) || runs < 5 {
		t.Errorf("%d runs with a wrong sum give %v", runs, err)
	}
}
