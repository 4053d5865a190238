package compaction

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
)

func TestOnlyTombstonesAreAcceptedAtTheLimitOfKeys(t *testing.T) {
	const value, tombstone = "KEYS\x01k\x02", "KEYS\x01k\x02TOMBSTONE\x01true\x02"
	if err := checkSend("t", SurvivorsMax-1, value); err != nil {
		t.Errorf("below the limit: %v", err)
	}
	if err := checkSend("t", SurvivorsMax, value); err == nil || !strings.Contains(err.Error(), "limit of 10000000 keys") {
		t.Errorf("at the limit: %v", err)
	}
	if err := checkSend("t", SurvivorsMax, tombstone); err != nil {
		t.Errorf("a tombstone at the limit: %v", err)
	}
}

func TestWindowIsBoundedByItsKeysAlone(t *testing.T) {
	w := newWindow(0)
	for range 2 * windowBytesMax / (32 << 10) {
		if !w.add(strings.Repeat("k", 32<<10)) || !w.add("") {
			t.Fatal("one key has filled the window")
		}
	}
	for n := 1; w.add(strings.Repeat("k", 32<<10-n)); n++ {
		if n > windowBytesMax/(30<<10) {
			t.Fatalf("%d long keys fit", n)
		}
	}
}

func TestCopyOverheadIsThatOfTheCommand(t *testing.T) {
	m := &message.Message{Topic: "t", Body: []byte("body")}
	original := state.AppendMessage(nil, 1, 0, []uint32{1, 2}, m)
	if size := len(state.AppendCopySurvivor(nil,
		&state.SurvivorCopy{IndexHashes: []uint32{1, 2}, Stored: message.AppendStored(nil, m)})); size != len(original)+copyOverhead {
		t.Errorf("the copy has %d bytes, the original %d", size, len(original))
	}
}
