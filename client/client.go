package client

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/hostport"
	"github.com/raftmq/raftmq/internal/nameservers"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Options configure a Client. Zero fields take the defaults in brackets.
type Options struct {
	NameServers []string // "host:port" each, or lists of them as in NAMESRV_ADDR; one that does not answer is followed by the next
	// Dial opens connections to NameServers and brokers [TCP within 3 s].
	Dial      func(ctx context.Context, addr string) (net.Conn, error)
	RoutePoll time.Duration // age at which a route is asked for again [30 s]
	Broker    string        // name of the only broker group that the client sees and uses [all]
	Timeout   time.Duration // of one request whose context has no nearer deadline [3 s]
	Insist    time.Duration // how long a request that may be done twice is tried at the leaders of a broker group, one after the other [once]
	ClientID  string        // names this client in groups [random]
	Limits    remoting.Limits
	AccessKey string            // the user who sends the requests [none]
	SecretKey string            // its password
	Language  protocol.Language // [Go]
	Version   int32             // [protocol.Version]
	Logger    hclog.Logger      // [none]
	// ExpectedGroups are the names of broker groups, by cluster, that [Admin.Absent] expects besides those that the NameServer expects [none].
	ExpectedGroups map[string][]string
	// Relay, if set, sends the requests of [Client.Invoke], and so those of [Admin], in place of the client's own
	// connections. It returns errors as Invoke does [none].
	Relay func(ctx context.Context, addr string, code int32, header protocol.Header, body []byte) (*remoting.Command, error)
	// Action is sent with the admin requests of [Client.Invoke], so that the audit log shows them as one action. It should
	// be random [none].
	Action string
	// CurrentNameServers, if set, takes the place of NameServers and is called for each look-up. It returns host:port addresses.
	CurrentNameServers func() []string
}

// FieldAction is the extField that carries [Options.Action].
const FieldAction = "raftmqAction"

// EnsureDefaults fills zero fields.
func (o *Options) EnsureDefaults() {
	setDefault(&o.RoutePoll, 30*time.Second)
	setDefault(&o.Timeout, 3*time.Second)
	setDefault(&o.Language, protocol.Go)
	setDefault(&o.Version, protocol.Version)
	if o.ClientID == "" {
		var id [8]byte
		rand.Read(id[:])
		o.ClientID = "raftmq@" + hex.EncodeToString(id[:])
	}
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// Client is the shared part of producers, consumers and tools: connections and routes. It starts no goroutine of its own.
// All methods may be called from any goroutine.
type Client struct {
	opts     Options
	logger   hclog.Logger
	remoting *remoting.Client
	ids      message.UniqueIDs
	routes   routeCache
	leaders  leaders

	consumers  consumerRegistry
	nameServer atomic.Int32 // index of the one that answered last
}

// New validates o. It opens no connection.
func New(o Options) (*Client, error) {
	o.EnsureDefaults()
	lists := o.NameServers
	if o.NameServers = nameservers.Split(lists...); len(o.NameServers) == 0 && len(lists) > 0 {
		return nil, fmt.Errorf("%q contains no NameServer address; use host:port, and separate several with ;", lists)
	}
	for _, addr := range o.NameServers {
		if _, _, err := hostport.Split(addr); err != nil {
			return nil, fmt.Errorf("%q is not a NameServer address; use host:port, and separate several with ;", addr)
		}
	}
	c := &Client{opts: o, logger: o.Logger.Named("client")}
	c.routes.entries = map[string]*routeEntry{}
	c.consumers.rebalance = map[string]func(){}
	c.remoting = remoting.NewClient(remoting.ClientOptions{
		Dial: o.Dial, Handler: remoting.HandlerFunc(c.consumers.serve), Limits: o.Limits,
		Language: o.Language, Version: o.Version, Sign: signer(o.AccessKey, o.SecretKey), Logger: c.logger,
	})
	return c, nil
}

// Close closes all connections; requests under way end with an error. Consumers' Run must have returned.
func (c *Client) Close() error {
	return c.remoting.Close()
}

// NameServers are the addresses that the client asks for routes.
func (c *Client) NameServers() []string {
	if c.opts.CurrentNameServers != nil {
		return slices.Clone(c.opts.CurrentNameServers())
	}
	return slices.Clone(c.opts.NameServers)
}

// User returns the access key with which the client signs its requests, or "".
func (c *Client) User() string { return c.opts.AccessKey }

// ID is the client id that brokers list.
func (c *Client) ID() string { return c.opts.ClientID }

// Invoke sends a request to addr and waits for the answer, at most Options.Timeout if ctx has no nearer deadline. header may be
// nil. An answer with a code other than success or one of ok is a *ResponseError. See OutcomeOf for what an error means.
func (c *Client) Invoke(ctx context.Context, addr string, code int32, header protocol.Header, body []byte, ok ...int32) (*remoting.Command, error) {
	if c.opts.Relay != nil {
		resp, err := c.opts.Relay(ctx, addr, code, header, body)
		if resp != nil && slices.Contains(ok, resp.Code) {
			err = nil
		}
		return resp, err
	}
	ask := func(ctx context.Context, addr string) (*remoting.Command, error) {
		ctx, cancel := withRequestTimeout(ctx, c)
		defer cancel()
		req := command(code, header, body)
		if info, known := protocol.Lookup(code); c.opts.Action != "" && (!known || info.Class == protocol.Admin) {
			req.Ext = req.Ext.Set(FieldAction, c.opts.Action)
		}
		resp, err := c.remoting.Invoke(ctx, addr, req)
		if err != nil {
			return nil, fmt.Errorf("request %d to %s: %w", code, addr, err)
		}
		if isUnknownToRocketMQ(code, resp) {
			resp.Code, resp.Remark = protocol.RequestCodeNotSupported, protocol.RemarkNotSupported(code)
		}
		return resp, answer(addr, resp, ok...)
	}
	if repeatable[code] {
		return followLeader(ctx, c, addr, ask)
	}
	return ask(ctx, addr)
}

// Oneway sends a request that is not answered.
func (c *Client) Oneway(ctx context.Context, addr string, code int32, header protocol.Header, body []byte) error {
	ctx, cancel := withRequestTimeout(ctx, c)
	defer cancel()
	if err := c.remoting.Oneway(ctx, addr, command(code, header, body)); err != nil {
		return fmt.Errorf("request %d to %s: %w", code, addr, err)
	}
	return nil
}

// InvokeNameServer is Invoke at the NameServer that answered last, then at each next one until one answers at all. An answer with
// an error code is an answer.
func (c *Client) InvokeNameServer(ctx context.Context, code int32, header protocol.Header, body []byte, ok ...int32) (*remoting.Command, error) {
	first, servers := int(c.nameServer.Load()), c.NameServers()
	var failures []error
	var past attempts
	for i := range servers {
		at := (first + i) % len(servers)
		resp, err := c.Invoke(ctx, servers[at], code, header, body, ok...)
		var refused *ResponseError
		if err == nil || errors.As(err, &refused) {
			c.nameServer.Store(int32(at))
			return resp, past.outcome(err)
		}
		past.failed(err)
		failures = append(failures, err)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, past.outcome(fmt.Errorf("%w: %w", ErrNoNameServer, errors.Join(failures...)))
}

func withRequestTimeout(ctx context.Context, c *Client) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= c.opts.Timeout {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, c.opts.Timeout)
}

func command(code int32, header protocol.Header, body []byte) *remoting.Command {
	cmd := &remoting.Command{Code: code, Body: body}
	if header != nil {
		cmd.Ext = header.AppendFields(nil)
	}
	return cmd
}

// isUnknownToRocketMQ reports whether a request of raftmq's own has met RocketMQ 5.5.1 with access control. That knows
// no permission for it, and refuses it to every user before it finds that it does not support it.
func isUnknownToRocketMQ(code int32, resp *remoting.Command) bool {
	return reqcode.IsOwn(code) && resp.Code == protocol.NoPermission && strings.Contains(resp.Remark, "authorization context is empty")
}

// answer turns a refusal into an error.
func answer(addr string, resp *remoting.Command, ok ...int32) error {
	if resp.Code == protocol.Success || slices.Contains(ok, resp.Code) {
		return nil
	}
	return &ResponseError{Code: resp.Code, Remark: resp.Remark, Addr: addr}
}
