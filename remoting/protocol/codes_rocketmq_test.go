package protocol

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// docs/compat.md is generated from Codes, and so lists them all.
func TestCodesHasEveryRequestOfRocketMQ(t *testing.T) {
	text, err := os.ReadFile("testdata/request_codes.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		var code int32
		var name string
		if _, err := fmt.Sscan(line, &code, &name); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if info, _ := Lookup(code); info.Name != name {
			t.Errorf("request code %d is %q, want %s", code, info.Name, name)
		}
	}
}
