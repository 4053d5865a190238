package harness

import (
	"net"
	"path/filepath"
	"testing"
	"time"
)

// SystemdSocket stands for systemd: said is what processes with environ have told it since it was asked last, after
// waiting for a first message.
func SystemdSocket(t *testing.T) (environ string, said func() []string) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "notify")
	c, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return "NOTIFY_SOCKET=" + name, func() (all []string) {
		t.Helper()
		buffer := make([]byte, 100)
		for wait := Patience; ; wait = time.Millisecond {
			c.SetReadDeadline(time.Now().Add(wait))
			n, err := c.Read(buffer)
			if err != nil {
				return all
			}
			all = append(all, string(buffer[:n]))
		}
	}
}
