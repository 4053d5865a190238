package brokers

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"strings"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Credentials are the request fields that authenticate the client to a broker. A client signs the date header of a
// request and nothing else, so the proof is handed on and checked by the broker, which knows the users.
type Credentials protocol.Fields

// scheme begins the header, which goes on with items like Credential=KEY/region/service, SignedHeaders=x-mq-date-time,
// Signature=HEX.
const scheme = "MQv2-HMAC-SHA1 "

// CredentialsOf returns the credentials in the headers of a request, or nil if it has none. It does not validate them,
// because only a broker knows whether authentication is on.
func CredentialsOf(ctx context.Context) Credentials {
	if c, ok := ctx.Value(credentialsKey{}).(Credentials); ok {
		return c
	}
	items, ok := strings.CutPrefix(Header(ctx, "authorization"), scheme)
	if !ok {
		return nil
	}
	var user, signature string
	for item := range strings.SplitSeq(items, ",") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(item), "="); name {
		case "Credential":
			user, _, _ = strings.Cut(value, "/")
		case "Signature":
			signature = value
		}
	}
	if user == "" {
		return nil
	}
	proof, _ := hex.DecodeString(signature)
	return Credentials{
		{Key: protocol.FieldAccessKey, Value: user}, {Key: protocol.FieldSignature, Value: base64.StdEncoding.EncodeToString(proof)},
		{Key: protocol.FieldSignedDate, Value: Header(ctx, "x-mq-date-time")},
	}
}

type credentialsKey struct{}

// WithCredentials returns a context whose requests to brokers have c, whatever headers it came with.
func WithCredentials(ctx context.Context, c Credentials) context.Context {
	return context.WithValue(ctx, credentialsKey{}, c)
}

// Credentials returns the credentials of the request in ctx. For work without a request, it returns the credentials
// that a broker has last accepted.
func (b *Client) Credentials(ctx context.Context) Credentials {
	if c := CredentialsOf(ctx); c != nil {
		return c
	}
	if last := b.Admitted.Load(); last != nil {
		return last.Credentials
	}
	return nil
}

// admission is the latest request of a session that a broker group has served.
type admission struct {
	Credentials Credentials
	Broker      string
}

// Key returns a map key that is equal for equal credentials.
func (c Credentials) Key() string {
	var key strings.Builder
	for _, f := range c {
		key.WriteString(f.Value + "\x00")
	}
	return key.String()
}

// User returns the user name that the client claims, or "".
func (c Credentials) User() string {
	name, _ := protocol.Fields(c).Get(protocol.FieldAccessKey)
	return name
}

// sign returns a copy of req with the credentials, or req itself if there are none.
func (c Credentials) sign(req *remoting.Command) *remoting.Command {
	if c == nil {
		return req
	}
	return WithFields(req, c...)
}
