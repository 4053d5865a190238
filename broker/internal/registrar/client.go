package registrar

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (c *Client) identityHeader(id int64) *protocol.BrokerIdentityHeader {
	o := c.options
	return &protocol.BrokerIdentityHeader{
		BrokerName:  o.Name,
		BrokerAddr:  o.Advertise,
		ClusterName: o.Cluster,
		BrokerID:    id,
	}
}

func (c *Client) unregister(ctx context.Context, addr string, id int64) error {
	_, err := c.call(ctx, addr, protocol.CodeUnregisterBroker, c.identityHeader(id).AppendFields(nil), nil)
	return err
}

// call is like invoke, but turns any response code other than success into an error.
func (c *Client) call(ctx context.Context, addr string, code int32, ext protocol.Fields, body []byte) (*remoting.Command, error) {
	resp, err := c.invoke(ctx, addr, code, ext, body)
	if err != nil || resp.Code == protocol.Success {
		return resp, err
	}
	return nil, responseError(resp)
}

// signAttempts bounds how often a request is signed anew because a later one has overtaken it. That happens where two
// addresses lead to the same NameServer.
const signAttempts = 8

func (c *Client) invoke(ctx context.Context, addr string, code int32, ext protocol.Fields, body []byte) (*remoting.Command, error) {
	ext = c.withMemberFields(code, ext)
	for attempt := 1; ; attempt++ {
		signed := c.signer.sign(code, slices.Clone(ext), body)
		resp, err := c.transport.Invoke(ctx, addr, &remoting.Command{
			Code:     code,
			Language: protocol.Java,
			Version:  protocol.Version,
			Ext:      signed,
			Body:     body,
		})
		if err != nil || !c.signer.refused(resp) || attempt == signAttempts {
			return resp, err
		}
	}
}

// Client sends this member's requests to NameServers. It signs the registration requests and adds the fields that
// identify the member.
type Client struct {
	// Contact returns the value of protocol.RegisterContactField, or "". Set it before the first request.
	Contact func() string
	// Views returns this member's addresses by client network. They are those of the options unless it is replaced
	// before the first request.
	Views func() map[string]string

	options   *settings.Config
	transport *remoting.Client
	dial      func(ctx context.Context, addr string) (net.Conn, error)
	servers   resolve.Servers
	signer    *signer
	kvWrites  chan *remoting.Request // from NameServers, for KV.run
}

// NewClient returns a client that connects with dial, or over TCP if dial is nil. With an empty secret nothing is
// signed.
func NewClient(o *settings.Config, dial func(ctx context.Context, addr string) (net.Conn, error), secrets keyring.Ring, logger hclog.Logger) *Client {
	c := &Client{options: o, signer: &signer{secrets: secrets}, kvWrites: make(chan *remoting.Request, kvWritesMax)}
	c.Views = func() map[string]string { return o.ClientViews[o.Node] }
	if dial == nil {
		dial = resolve.DialWithin(registerTimeout)
	}
	c.dial = dial
	c.transport = remoting.NewClient(remoting.ClientOptions{
		Dial:     c.servers.Dialer(dial),
		Handler:  remoting.HandlerFunc(c.serve),
		Language: protocol.Java,
		Version:  protocol.Version,
		Logger:   logger,
	})
	return c
}

// serve takes a request from a NameServer.
func (c *Client) serve(r *remoting.Request) {
	if r.Code != namesrvkv.CodeWrite {
		r.ReplyCode(protocol.RequestCodeNotSupported, protocol.RemarkNotSupported(r.Code))
		return
	}
	select {
	case c.kvWrites <- r:
	default:
		r.ReplyCode(protocol.ServiceNotAvailable, "too many changes of key-value entries are waiting")
	}
}

// Go sends an unsigned request, such as a route query. See remoting.Client.Go.
func (c *Client) Go(addr string, req *remoting.Command, timeout time.Duration, done func(*remoting.Command, error)) {
	c.transport.Go(addr, req, timeout, done)
}

// withMemberFields adds the node name to ext if the members share one advertised address. To a registration it also
// adds this member's addresses for particular client networks.
func (c *Client) withMemberFields(code int32, ext protocol.Fields) protocol.Fields {
	if c.options.SharesAddress() {
		ext = ext.Set(protocol.RegisterNodeField, c.options.Node)
	}
	if code == protocol.CodeRegisterBroker && c.Contact != nil && c.Contact() != "" {
		ext = ext.Set(protocol.RegisterContactField, c.Contact())
	}
	if views := c.Views(); len(views) > 0 && code == protocol.CodeRegisterBroker {
		var entries []string
		for _, network := range slices.Sorted(maps.Keys(views)) {
			entries = append(entries, network+"="+views[network])
		}
		ext = ext.Set(protocol.RegisterViewsField, strings.Join(entries, ";"))
	}
	return ext
}

// defersToLeader reports whether this member is a follower that must not register at ns, because the members share one
// address and ns cannot tell them apart. Such a NameServer would list the shared address as a follower.
func (c *Client) defersToLeader(ns *nameServer, id int64) bool {
	return id != 0 && !ns.knowsNodes && c.options.SharesAddress()
}
