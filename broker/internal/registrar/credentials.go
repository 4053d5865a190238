package registrar

import (
	"context"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// NameServers check the secret with every heartbeat, but certificates only in handshakes, and connections last.

const (
	handshakeInterval = 10 * time.Second
	// alertTime is how long a NameServer has to refuse this member's certificate, which TLS 1.3 does after the handshake.
	alertTime = 500 * time.Millisecond
)

// CredentialErrors returns, by NameServer, which secret or certificate would keep this member from registering again.
func (g *Registrar) CredentialErrors() map[string]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := map[string]string{}
	for addr, result := range g.states {
		// A NameServer gives its reason only as text.
		if strings.Contains(result, protocol.ErrSignature.Error()) || strings.Contains(result, protocol.ErrUnsigned.Error()) {
			all[resolve.NameOf(addr)] = result
		} else if g.distrust[addr] != "" {
			all[resolve.NameOf(addr)] = g.distrust[addr]
		}
	}
	return all
}

// tryCertificates makes handshakes with a NameServer until ctx ends.
func (g *Registrar) tryCertificates(ctx context.Context, addr string) {
	defer g.noteHandshake(addr, nil)
	for wait.Sleep(ctx, handshakeInterval) {
		g.noteHandshake(addr, g.client.handshake(ctx, addr))
	}
}

func (g *Registrar) noteHandshake(addr string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.distrust, addr)
	if keyring.IsCertificateError(err) {
		g.distrust[addr] = err.Error()
	}
}

// handshake opens a connection only to test the certificates, and returns the resulting error.
func (c *Client) handshake(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	conn, err := new(resolve.Servers).Dialer(c.dial)(ctx, addr) // c.servers would take it for the registration's
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(alertTime)) // the read reports a closed connection
	_, err = conn.Read(make([]byte, 1))
	return err
}
