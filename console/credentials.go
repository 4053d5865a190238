package console

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
)

// Credentials say who calls admin ports. Requests are signed with the token and the password. The password is never
// sent, and the token only to Trusted. A nil *Credentials is an anonymous caller.
type Credentials struct {
	Token string
	// Trusted are the addresses that an operator has named. They also get the token itself, because older releases do not
	// verify signatures.
	Trusted        []string
	User, Password string
	// Dial connects to admin ports, including any TLS handshake. Nil means plain TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	// The remaining fields are set when a node acts on behalf of its client.
	key         *access.Key // the key of User, instead of Password
	clientHost  string      // the client's host
	delegated   bool        // the client does not have the token
	peerSecrets [][]byte
}

// Client returns a client of one admin port that uses these credentials.
func (c *Credentials) Client(address string) Client { return Client{Address: address, Credentials: c} }

// attach adds the credentials to a request with the given body.
func (c *Credentials) attach(r *http.Request, body []byte) {
	if c == nil {
		return
	}
	h := r.Header
	h.Set(headerTime, strconv.FormatInt(time.Now().Unix(), 10))
	if c.User != "" {
		h.Set(headerUser, url.QueryEscape(c.User))
	}
	if c.clientHost != "" {
		h.Set(headerFor, c.clientHost)
	}
	if c.delegated {
		h.Set(headerDelegated, "1")
	}
	if c.Token != "" && slices.Contains(c.Trusted, r.URL.Host) {
		h.Set("Authorization", "Bearer "+c.Token)
	}
	if all := c.sign(signedText(r, body)); len(all) > 0 {
		h.Set(headerSignature, strings.Join(all, ","))
	}
}

func (c *Credentials) sign(text []byte) (all []string) {
	if c.Token != "" && !c.delegated {
		all = append(all, sign(signedWithToken, []byte(c.Token), text))
	}
	if c.User != "" {
		key := c.key
		if key == nil {
			derived := access.NewKey(c.Password)
			key = &derived
		}
		all = append(all, sign(signedByUser, key[:], text))
	}
	for _, secret := range c.peerSecrets {
		all = append(all, sign(signedByNode, secret, text))
	}
	return all
}

// withholdsToken reports whether there is a token and address gets only a signature made with it.
func (c *Credentials) withholdsToken(address string) bool {
	return c != nil && c.Token != "" && !slices.Contains(c.Trusted, address)
}
