package history

import (
	"flag"
	"testing"
)

var saved = flag.String("history", "", "history.jsonl of a failure, to be judged again by TestJudge")

// TestJudge has today's checkers look at a saved history: go test ./test/history -run TestJudge -history
// DIR/history.jsonl.
func TestJudge(t *testing.T) {
	if *saved == "" {
		t.Skip("no -history")
	}
	h, err := Load(*saved)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d of %d messages were acknowledged, %d times somebody read", h.Acked(), len(h.Sends), len(h.Reads))
	for _, p := range h.Check() {
		t.Error(p)
	}
}
