package shell

import (
	"runtime"
	"testing"
)

func TestQuote(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the results are those for a POSIX shell")
	}
	for text, want := range map[string]string{
		"%DLQ%billing": "%DLQ%billing", "/etc/集群/cluster.hcl": "/etc/集群/cluster.hcl", "": "''", "eu|orders": "'eu|orders'",
		"My Cluster": "'My Cluster'", "Topic:*": "'Topic:*'", "~x": "'~x'", "$HOME": "'$HOME'", "it's": `'it'\''s'`, "a\n": "'a\n'",
	} {
		if got := Quote(text); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
