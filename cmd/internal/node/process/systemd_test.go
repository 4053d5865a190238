package process

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/wait"
)

func TestTheJournalGetsThePriorityOfEachLine(t *testing.T) {
	var out strings.Builder
	logger := newLogger(config.Log{Level: "info"}, journal{&out})
	for level, want := range map[hclog.Level]string{hclog.Info: "<6>", hclog.Warn: "<4>", hclog.Error: "<3>"} {
		out.Reset()
		logger.Log(level, "message", "text", "two\nlines")
		if lines := strings.Count(out.String(), "\n"); lines < 2 || strings.Count("\n"+out.String(), "\n"+want) != lines {
			t.Errorf("%s: %q", level, &out)
		}
	}
}

func TestReloadAnswers(t *testing.T) {
	dir, err := os.MkdirTemp("", "raftmq")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	environ := []string{"RUNTIME_DIRECTORY=" + dir}
	var broken atomic.Bool
	r := reloader{secrets: &secrets{}, logger: hclog.NewNullLogger(), load: func() (*config.Loaded, error) {
		if broken.Load() {
			return nil, errors.New("line 3 is wrong")
		}
		return &config.Loaded{Config: config.Config{DataDir: "/other"}}, nil
	}}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() { r.serve(t.Context(), reloadSocket(environ)) })
	var got Reloaded
	wait.Until(t.Context(), func() bool {
		got, err = Reload(environ)
		return err != ErrNoReloadSocket
	})
	if err != nil || !slices.Equal(got.Restart, []string{"data_dir"}) || !slices.Equal(got.Changed, got.Restart) {
		t.Errorf("got %v, %v", got, err)
	}
	if got, err := Reload(environ); err != nil || got.Changed == nil || len(got.Changed) > 0 {
		t.Errorf("the same file again: %#v, %v", got, err)
	}
	broken.Store(true)
	if _, err := Reload(environ); !strings.Contains(fmt.Sprint(err), "line 3 is wrong") {
		t.Errorf("a broken file: %v", err)
	}
}

// Before version 240, systemd gives ExecReload the MAINPID, but no RUNTIME_DIRECTORY.
func TestAnOldSystemdReloadsBySignal(t *testing.T) {
	if _, err := Reload([]string{"MAINPID=4711"}); !errors.Is(err, ErrNoReloadSocket) {
		t.Errorf("under systemd: %v", err)
	}
	if _, err := Reload(nil); err == nil || errors.Is(err, ErrNoReloadSocket) {
		t.Errorf("outside a unit: %v", err)
	}
}
