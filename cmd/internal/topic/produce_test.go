package topic

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/msgformat"
)

// TestInterruptEndsAReadOfTheTerminal: Ctrl-C did nothing while the command waited for a line.
func TestInterruptEndsAReadOfTheTerminal(t *testing.T) {
	silent, keyboard := io.Pipe()
	defer keyboard.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got := startReading(ctx, msgformat.Lines(silent), 1).take(ctx, 1); len(got) > 0 {
		t.Error(got)
	}
}

func TestReadingAheadIsBounded(t *testing.T) {
	for body, want := range map[string]int{"x": windowMax, strings.Repeat("x", 1<<20): roundBytesMax >> 20} {
		synctest.Test(t, func(t *testing.T) {
			input := startReading(t.Context(), msgformat.Lines(strings.NewReader(body)), 1_000_000)
			if synctest.Wait(); len(input.records) != want {
				t.Errorf("%d messages of %d bytes were read ahead, want %d", len(input.records), len(body), want)
			}
		})
	}
}

func TestFormatRanges(t *testing.T) {
	if got := formatRanges([]int{3, 4, 4, 5, 9, 11, 12}); got != "3-5, 9, 11-12" {
		t.Error(got)
	}
}

func TestOnlyTheMessagesBeforeAFailureArePrinted(t *testing.T) {
	var o topicProduceCommand
	var out strings.Builder
	round := []*outgoing{{number: 1, stored: true}, {number: 2, err: io.EOF}, {number: 3, stored: true}}
	if err := o.print(&out, round); err != nil || strings.Count(out.String(), "\n") != 1 {
		t.Errorf("printed %q, %v", &out, err)
	}
	if err := o.explain(round[1], round); !strings.HasSuffix(err.Error(), "sent too: 3") {
		t.Error(err)
	}
}

func TestOnlyMessagesWithoutAPrecedentAreSentAlone(t *testing.T) {
	var records []record
	for i, size := range []int{1, 900, 0, 5, 5000, 4000, 5000, 1 << 20, 1 << 20} {
		properties := map[string]string{"KEYS": fmt.Sprint(i), fmt.Sprint("own", i): "x"}
		records = append(records, record{Draft: msgformat.Draft{Body: make([]byte, size), Properties: properties}})
	}
	var rounds []int
	for p := new(precedents); len(records) > 0; records = records[rounds[len(rounds)-1]:] {
		rounds = append(rounds, p.nextRound(records))
	}
	if want := []int{1, 3, 1, 2, 1, 1}; !slices.Equal(rounds, want) {
		t.Errorf("rounds of %v, want %v", rounds, want)
	}
}

func TestARoundOutlivesAnInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		sending, cancel := withGrace(ctx, interruptGrace)
		defer cancel()
		began := time.Now()
		interrupt()
		if <-sending.Done(); time.Since(began) != interruptGrace {
			t.Errorf("it ended after %s", time.Since(began))
		}
	})
}
