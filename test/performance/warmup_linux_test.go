package main

import (
	"bufio"
	"encoding/json"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// journal stands in for the Java client, whose commands it notes beside the other events of a run.
type journal struct{ events []string }

func (j *journal) note(event string) {
	if len(j.events) == 0 || j.events[len(j.events)-1] != event {
		j.events = append(j.events, event)
	}
}

func (j *journal) Write(command []byte) (int, error) {
	if strings.HasPrefix(string(command), "send ") {
		j.note("sends")
	}
	return len(command), nil
}

func (j *journal) Read(answer []byte) (int, error) { return copy(answer, "ok 1000 0 1\n"), nil }

func TestClientIsWarmBeforeTheFirstSample(t *testing.T) {
	for _, tt := range []struct {
		name, only string
		rounds     int
		want       []string
	}{
		{"RocketMQ's warm-up serves it", "", 1, []string{"start jvm", "sends", "sample jvm", "start ours", "sample ours"}},
		{"without RocketMQ, it gets a cluster of its own", "ours", 1, []string{"start ours", "sends", "start ours", "sample ours"}},
		{"a run without rounds does not need it", "ours", 0, nil},
		{"nor does one without systems", "neither", 1, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			j := &journal{}
			client := exec.CommandContext(t.Context(), "sleep", "infinity") // to be suspended
			if err := client.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { client.Wait() })
			r := &runner{
				options:   &options{rounds: tt.rounds},
				work:      t.TempDir(),
				java:      javaClient{cmd: client, in: j, answers: bufio.NewScanner(j)},
				results:   json.NewEncoder(io.Discard),
				checkIdle: func(time.Duration) error { return nil },
			}
			start := func(s *system) error {
				j.note("start " + s.name)
				return nil
			}
			measure := func(s *system, _ time.Duration) error {
				j.note("sample " + s.name)
				return nil
			}
			turns := []*turn{
				newTurn(&system{name: "jvm", start: start, warmUp: r.warmRemoting}, measure),
				newTurn(&system{name: "ours", start: start}, measure),
			}

			if err := r.runParts(selected(turns, regexp.MustCompile(tt.only)), nil, nil); err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(j.events, tt.want) {
				t.Errorf("got %q, want %q", j.events, tt.want)
			}
		})
	}
}
