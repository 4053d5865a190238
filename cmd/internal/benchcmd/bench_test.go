package benchcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

func TestRocketMQOptions(t *testing.T) {
	tests := []struct{ args, want string }{
		{"bench produce -n ns:9876 -t T -w 64 -s 128 -k true -ri 1000", "bench produce -n ns:9876 -t T -w 64 -s 128 --keys=true --interval 1000ms"},
		{"bench produce -c true -ct ZLIB -cl 5 -ch 2048 -y true -m false -a false", "bench produce --compress=true --compress-above 2048"},
		{"bench produce -k -c --rate 5", "bench produce -k -c --rate 5"},
		{"bench consume -g group -p false -f TAG -ri 500", "bench consume -g group --filter-type TAG --interval 500ms"},
		{"topic produce T -k true", "topic produce T -k true"},
		{"bench e2e -ri 5", "bench e2e -ri 5"},
		{"bench", "bench"},
	}
	for _, tt := range tests {
		if got, err := RocketMQOptions(strings.Fields(tt.args)); err != nil || strings.Join(got, " ") != tt.want {
			t.Errorf("%s\ngot  %q, %v\nwant %s", tt.args, got, err, tt.want)
		}
	}
}

// A fault command may start a background process. The benchmark does not wait for that process, which can still write
// to its output.
func TestAFaultCommandMayLeaveAProcessBehind(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "start.sh")
	text := "#!/bin/sh\ncd " + dir + "\n(while [ ! -e go ]; do sleep 0.05; done; echo I write && echo >&2 and complain && echo >alive) &\necho started\n"
	if err := os.WriteFile(script, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	out, err := commandFault([]string{script})(0).Do(t.Context())
	if err != nil || out != "started" {
		t.Errorf("%q, %v", out, err)
	}
	if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "the process goes on", func() bool { _, err := os.Stat(filepath.Join(dir, "alive")); return err == nil })
}
