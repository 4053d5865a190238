package topicattr

import (
	"strings"
	"testing"
	"time"
)

func TestNames(t *testing.T) {
	longest := strings.Repeat("a", LiteNameBytesMax)
	for name, legal := range map[string]bool{"aZ09_-": true, longest: true, longest + "a": false, "": false, "a$b": false, "a,b": false, "é": false, "*": false} {
		if err := CheckLiteName(name); (err == nil) != legal {
			t.Errorf("%q: %v", name, err)
		}
	}
	if parent, name, ok := SplitLiteQueue(LiteQueue("ns%chat", "s1")); parent != "ns%chat" || name != "s1" || !ok {
		t.Errorf("got %q, %q, %t", parent, name, ok)
	}
	for _, other := range []string{"%LMQ%chat$s1", "%LMQ%$chat", "$chat$s1"} {
		if _, _, ok := SplitLiteQueue(other); ok {
			t.Errorf("%q is taken for a lite topic", other)
		}
	}
}

func TestExpiration(t *testing.T) {
	const refused = -1
	for text, want := range map[string]time.Duration{"-1": 0, "0": 0, "1": time.Minute, "43200": 720 * time.Hour, "43201": refused, "-2": refused, "1h": refused} {
		_, err := ParseExpiration(text)
		if got := LiteConfigOf(map[string]string{AttributeExpiration: text}).Expiration; got != max(want, 0) || (err != nil) != (want == refused) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}
