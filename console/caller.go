package console

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
)

// caller is the client of one request.
type caller struct {
	token bool // the request has the admin token, or is signed with it
	admin bool // the token is the client's, and not that of a node that acts on behalf of a client

	user       string // claimed; logins say where it is verified
	password   string
	key        *access.Key // the key of the password, or the one that verified the user's signature
	signatures signatures

	action string // identifies the click in the audit log; a page may send several requests for it

	clientHost string       // the host on whose behalf a node sends the request, "" if the sender is not known to be a node
	addresses  []netip.Addr // the rules must allow the user at each of them

	// authorizer.authorize sets the remaining fields.
	logins     []*broker.Login // all of them limit the answer; none if nothing does
	privileged bool            // the caller would also be admitted to a protected route with the same permission
}

const headerAction = "X-Raftmq-Action"

type callerKey struct{}

// callerOf returns the caller that authorizer.identified has found.
func callerOf(r *http.Request) *caller {
	if c, ok := r.Context().Value(callerKey{}).(*caller); ok {
		return c
	}
	return &caller{}
}

// identified makes the caller of each request known to next.
func (a *authorizer) identified(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var signed signatures
		if r.Header.Get(headerSignature) != "" {
			body, err := bufferBody(r)
			if err != nil {
				reply(w, http.StatusBadRequest, failure(badBody(err)))
				return
			}
			signed = readSignatures(r, body, time.Now())
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, a.identify(r, signed))))
	})
}

// bufferBody reads the body of a request and leaves it readable.
func bufferBody(r *http.Request) ([]byte, error) {
	if r.Body == nil {
		return nil, nil
	}
	body, err := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	return body, err
}

func (a *authorizer) identify(r *http.Request, signed signatures) *caller {
	c := &caller{signatures: signed, addresses: []netip.Addr{parseHost(r.RemoteAddr)}}
	c.action = cmp.Or(r.Header.Get(headerAction), rand.Text())
	bearer, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	_, c.token = a.tokens.Find(func(token []byte) bool {
		isBearer := hasBearer(r) && len(token) > 0 && subtle.ConstantTimeCompare([]byte(bearer), token) == 1
		return isBearer || signed.verify(signedWithToken, token)
	})
	c.admin = c.token && r.Header.Get(headerDelegated) == ""
	if c.user = r.Header.Get(headerAccessKey); c.user != "" {
		c.password = r.Header.Get(headerSecretKey)
		key := access.NewKey(c.password)
		c.key = &key
	} else {
		c.user, _ = url.QueryUnescape(r.Header.Get(headerUser)) // a malformed name is no user
	}
	person := r.Header.Get(headerFor)
	origin, _, _ := strings.Cut(person, " ")
	switch {
	case person == "":
	case c.token || a.isFromNode(signed):
		c.clientHost, c.addresses = person, []netip.Addr{parseHost(origin)}
	default:
		// The sender may be a node that shares no secret with this one, or a user who invents an address. Requiring both
		// addresses is safe in both cases.
		c.addresses = append(c.addresses, parseHost(origin))
	}
	return c
}

func (a *authorizer) isFromNode(signed signatures) bool {
	return slices.ContainsFunc(a.peerSecrets(), func(secret []byte) bool { return signed.verify(signedByNode, secret) })
}

// isInsider reports whether a caller may see any name: it is a node, it has the admin token, or authentication is off.
func (a *authorizer) isInsider(c *caller) bool {
	return c.admin || a.isFromNode(c.signatures) || !a.requiresLogin()
}

func hasBearer(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ")
}

// parseHost returns the IP address of "host:port" or of a host alone, or the zero address, which is in no network.
func parseHost(address string) netip.Addr {
	ip, _ := netip.ParseAddr(hostOf(address))
	return ip
}

// logIn verifies the caller's user at one broker group, and returns a login for each of the caller's addresses.
func (c *caller) logIn(i *broker.Authority) ([]*broker.Login, *Sentence) {
	switch {
	case c.signatures.expired:
		return nil, say("signature_expired", "the request was signed at a time that differs from this node's clock by more than {window}; set the clocks", "window", signatureWindow.String())
	case c.user == "":
		return nil, errNeedsLogin
	}
	logins := make([]*broker.Login, len(c.addresses))
	for n, from := range c.addresses {
		var err error
		if c.password != "" {
			logins[n], err = i.Login(c.user, c.password, from)
		} else {
			logins[n], err = i.LoginWithProof(c.user, from, c.signedWith)
		}
		if err != nil {
			return nil, errWrongLogin
		}
	}
	return logins, nil
}

// signedWith reports whether the request is signed with a user's key, and keeps that key for requests to other nodes.
func (c *caller) signedWith(key access.Key) bool {
	signed := c.signatures.verify(signedByUser, key[:])
	if signed {
		c.key = &key
	}
	return signed
}

// may returns a refusal unless the caller may do one of the actions. Handlers use it for what only they find out.
func (c *caller) may(on access.Resource, actions access.Action) error {
	for _, l := range c.logins {
		if err := l.May(on, actions); err != nil {
			return notAllowed(err)
		}
	}
	return nil
}
