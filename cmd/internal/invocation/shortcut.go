package invocation

import (
	"io"
	"net"
	"os"
	"time"
)

// Shortcut leads the commands of docker exec, and of containers that share the server's network, to the server's
// broker. Its advertised address leads nowhere from there, or back in through the gateway, which may not administer.
// Routes cannot do this, because the clients of a proxy on the same host ask from loopback too.
//
// The server tells it on an abstract Unix socket, whose scope is a network namespace.
type Shortcut struct{ Advertised, Inside string }

const (
	shortcutSocketPrefix = "@raftmq-shortcut/"
	shortcutTimeout      = time.Second
	addressBytesMax      = 512
)

// Publish tells the commands in this container's network of s, until withdraw is called. Elsewhere it does nothing.
func (s Shortcut) Publish(environ []string) (withdraw func()) {
	if !InContainer(environ) || s.Inside == "" || s.Inside == s.Advertised {
		return func() {}
	}

	// The server works without either, and its health socket warns of a directory that cannot be written.
	_ = os.MkdirAll(EnvValue(environ, HealthDirVariable), 0o755)
	listener, err := listenAbstract(shortcutSocketPrefix + s.Advertised)
	if err != nil {
		return func() {}
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_, _ = io.WriteString(conn, s.Inside) // a command that has gone needs no answer
			conn.Close()
		}
	}()
	return func() { listener.Close() }
}

// FollowShortcut returns the address at which a command in a container reaches the broker that advertises one.
func FollowShortcut(environ []string, advertised string) string {
	conn, err := net.DialTimeout("unix", shortcutSocketPrefix+advertised, shortcutTimeout)
	if err != nil {
		return advertised
	}
	defer conn.Close()

	_ = conn.SetDeadline(time.Now().Add(shortcutTimeout)) // fails only for a closed connection
	inside, err := io.ReadAll(io.LimitReader(conn, addressBytesMax))
	if err != nil || len(inside) == 0 || !isTrusted(conn, EnvValue(environ, HealthDirVariable)) {
		return advertised
	}
	return string(inside)
}
