package msgsearch

import (
	"testing"

	"github.com/raftmq/raftmq/remoting/message"
)

func TestTextIsFoundInBodyAndProperties(t *testing.T) {
	m := message.Message{Body: []byte(`{"Town":"Köln"}`), Properties: "TAGS\x01paid\x02KEYS\x01K-7\x02"}
	for text, want := range map[string]bool{"": true, "KÖLN": true, "k-7": true, "town": true, "Bonn": false} {
		if got := NewText(text).IsIn(m); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}
