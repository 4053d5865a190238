package command

import (
	"strings"
	"testing"
)

func TestConfirm(t *testing.T) {
	for answer, want := range map[string]bool{"y\n": true, "YES\n": true, "\ufeffy\r\n": true, "\xff\xfey\x00": true, "n\n": false, "\n": false, "": false} {
		if got := Confirm(strings.NewReader(answer), &strings.Builder{}, "sure?"); got != want {
			t.Errorf("%q: %v", answer, got)
		}
	}
}
