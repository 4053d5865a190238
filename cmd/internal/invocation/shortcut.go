package invocation

import (
	"os"
	"path/filepath"
	"strings"
)

// Shortcut leads the commands of docker exec to the broker in their own container. Its advertised address leads nowhere
// from there, or back in through the gateway, which may not administer. Routes cannot do this, because the clients of a
// proxy on the same host ask from loopback too.
type Shortcut struct{ Advertised, Inside string }

func shortcutFile(environ []string) string {
	return filepath.Join(EnvValue(environ, HealthDirVariable), "shortcut")
}

// Publish tells the commands in this container of s, until withdraw is called. Elsewhere it does nothing.
func (s Shortcut) Publish(environ []string) (withdraw func()) {
	if !InContainer(environ) {
		return func() {}
	}

	// The server works without the file, and its health socket warns of a directory that cannot be written.
	file := shortcutFile(environ)
	_ = os.MkdirAll(filepath.Dir(file), 0o755)
	_ = os.WriteFile(file, []byte(s.Advertised+" "+s.Inside), 0o644)
	return func() { _ = os.Remove(file) }
}

// FindShortcut returns what the server in this container has published, if that changes an address.
func FindShortcut(environ []string) (s Shortcut, found bool) {
	if InContainer(environ) {
		text, _ := os.ReadFile(shortcutFile(environ)) // only raftmq server writes it
		s.Advertised, s.Inside, _ = strings.Cut(string(text), " ")
	}
	return s, s.Inside != "" && s.Inside != s.Advertised
}
