package deadletter

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestFilters(t *testing.T) {
	l := View(client.Queue{}, &message.Message{StoreTimestamp: 1_700_000_100_000, Properties: "KEYS\x01one two\x02UNIQ_KEY\x01ID1\x02RETRY_TOPIC\x01orders\x02"})
	for _, tt := range []struct {
		f    Filter
		want bool
	}{
		{Filter{}, true}, {Filter{Key: "two"}, true}, {Filter{Key: "ID1"}, true}, {Filter{Key: "on"}, false},
		{Filter{Topic: "orders"}, true}, {Filter{Topic: "order"}, false},
		{Filter{Since: time.UnixMilli(1_700_000_100_000)}, true}, {Filter{Since: time.UnixMilli(1_700_000_100_001)}, false},
	} {
		if tt.f.Matches(&l) != tt.want {
			t.Errorf("%+v: %v", tt.f, !tt.want)
		}
	}
}

func TestWhatIsSentAgain(t *testing.T) {
	m := &message.Message{Body: []byte("x"), Flag: 7, Properties: strings.NewReplacer("=", "\x01", ";", "\x02").Replace(
		"KEYS=a b;TAGS=t;UNIQ_KEY=ID1;user=u;DELAY=3;RETRY_TOPIC=orders;ORIGIN_MESSAGE_ID=O;WAIT=false;CLUSTER=C;DEAD_LETTER=older;")}
	f := &Found{View(client.Queue{Broker: "b", ID: 1}, m), m}
	s := Resender{Reader: Reader{Group: "G"}, started: "now"}
	toGroup, err1 := s.message(f)
	s.ToTopic = true
	toTopic, err2 := s.message(f)
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	want := map[string]string{"KEYS": "a b", "TAGS": "t", "user": "u", "ORIGIN_MESSAGE_ID": "O", "DEAD_LETTER": "G/b/1/0", "DEAD_LETTER_RESENT": "now"}
	if toTopic.Topic != "orders" || toTopic.UniqueID != "ID1" || toTopic.Flag != 7 || !maps.Equal(toTopic.Properties, want) {
		t.Errorf("to the topic: %+v", toTopic)
	}
	want["RETRY_TOPIC"] = "orders"
	if toGroup.Topic != "%RETRY%G" || !maps.Equal(toGroup.Properties, want) {
		t.Errorf("to the group: %+v", toGroup)
	}
	m.Properties = ""
	if _, err := s.message(&Found{View(client.Queue{}, m), m}); err != errNoOrigin {
		t.Errorf("without a topic of origin: %v", err)
	}
	m.SysFlag |= message.FlagCompressed
	if _, err := s.message(&Found{View(client.Queue{}, m), m}); err != errCompressed {
		t.Errorf("compressed: %v", err)
	}
}

// The topic of some letters is deleted, and one is too long by now: the others are sent. A broker that does not answer
// ends the run.
func TestALetterThatCannotBeSentHoldsUpNoOther(t *testing.T) {
	down := errors.New("no answer")
	fails := map[string]error{"deleted": fmt.Errorf("%w: no such topic", client.ErrNoRoute),
		"long": &client.ResponseError{Code: protocol.MessageIllegal}, "nowhere": errNoOrigin, "down": down}
	for _, tt := range []struct {
		keys  string
		sent  string
		unfit int
		err   error
	}{
		{"deleted a long b nowhere c", "a b c", 3, nil},
		{"a down b deleted", "a b", 1, down},
	} {
		s := Resender{ToTopic: true}
		var all []Found
		for _, key := range strings.Fields(tt.keys) {
			all = append(all, Found{Letter: Letter{Keys: key}})
		}
		var shown []string
		err := s.together(all, func(f *Found) (bool, error) { return fails[f.Keys] == nil, fails[f.Keys] }, func(l *Letter) error {
			shown = append(shown, l.Keys)
			return nil
		})
		if !errors.Is(err, tt.err) || s.unfit.count != tt.unfit || strings.Join(shown, " ") != tt.sent {
			t.Errorf("%s: %v, sent %v, and %d that cannot be", tt.keys, err, shown, s.unfit.count)
		}
	}
}

func TestACopyIsRecognizedAfterARestore(t *testing.T) {
	const restored = 1<<50 + 5
	for _, tt := range []struct {
		name       string
		offset     int64
		mark, body string
		stored     int64
		want       bool
	}{
		{"its mark", 5, "G/b/0/5", "x", 9, true},
		{"its mark before a restore", restored, "G/b/0/5", "x", 11, true},
		{"before the second restore", restored + 1<<24, fmt.Sprint("G/b/0/", int64(restored)), "x", 11, true},
		{"a later letter with the same id", 5 + renumberUnit, "G/b/0/5", "x", 11, false},
		{"its neighbour", restored, "G/b/0/4", "x", 11, false},
		{"the copy that then became this letter", restored, "G/b/0/5", "x", 9, false},
		{"another body", restored, "G/b/0/5", "y", 11, false},
		{"another consumer group", restored, "H/b/0/5", "x", 11, false},
		{"no mark", 0, "", "x", 11, false},
	} {
		s := Resender{Reader: Reader{Group: "G"}}
		f := &Found{Letter{Broker: "b", Offset: tt.offset, Died: time.UnixMilli(10)}, &message.Message{Body: []byte("x")}}
		c := &message.Message{Body: []byte(tt.body), StoreTimestamp: tt.stored, Properties: message.SetProperty("", propertyDeadLetter, tt.mark)}
		if s.isCopyOf(f, c) != tt.want {
			t.Errorf("%s: want %v", tt.name, tt.want)
		}
	}
}
