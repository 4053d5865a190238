package identity

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// Ticket lets a NameServer, which has no Raft secret, see that two senders share one. Whatever is computed from a
// secret allows guessing it offline, so a NameServer passes such values on only between equal tickets, and never
// reveals a ticket.
type Ticket string

// NewTicket returns the ticket of a Raft secret in the cluster of the given name.
func NewTicket(clusterName string, secret []byte) Ticket {
	return Ticket(mac(secret, "raftmq ticket", clusterName))
}

// Matches reports whether both tickets stand for one secret.
func (t Ticket) Matches(other Ticket) bool { return t != "" && hmac.Equal([]byte(t), []byte(other)) }

func mac(secret []byte, parts ...string) string {
	m := hmac.New(sha256.New, secret)
	m.Write([]byte(strings.Join(parts, "/")))
	return hex.EncodeToString(m.Sum(nil)[:16])
}
