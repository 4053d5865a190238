package console

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/console/internal/localroutes"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Headers with the name and the password of a user.
const (
	headerAccessKey = "X-Access-Key"
	headerSecretKey = "X-Secret-Key"
)

// operator sends client-protocol requests to a local member over an in-memory connection. The member authorizes them
// and forwards them to the leader, as for any client on its machine.
type operator struct {
	client     *client.Client
	broker     string // name of the broker group
	clientHost string // the original client if another node sent the request, else ""
	changed    bool   // something was changed, or may have been
}

// track records the outcome of a request that changes something, and returns err.
func (o *operator) track(err error) error {
	o.changed = o.changed || err == nil || outcomeOf(err) == client.Unknown
	return err
}

// outcomeOf classifies the error of a change. A request with an invalid parameter was never sent.
func outcomeOf(err error) client.Outcome {
	if errors.As(err, new(badParameter)) {
		return client.NotSent
	}
	return client.OutcomeOf(err)
}

// isUnknown reports whether a change that failed with err may still take effect.
func (o *operator) isUnknown(err error) bool {
	return o.changed && outcomeOf(err) == client.Unknown
}

// memberAddress is the address of the only member that an operator knows.
const memberAddress = "member"

func newOperator(m inspectable, r *http.Request, group string) (*operator, error) {
	c, err := client.New(client.Options{
		AccessKey:   r.Header.Get(headerAccessKey),
		SecretKey:   r.Header.Get(headerSecretKey),
		Timeout:     readTimeout,
		NameServers: []string{routesAddress},
		Action:      callerOf(r).action,
		Dial: func(_ context.Context, address string) (net.Conn, error) {
			if address != routesAddress {
				return connectLocally(m, r), nil
			}
			ours, theirs := net.Pipe()
			localroutes.NameServer{Group: group, Address: memberAddress, Inspector: m.Inspector()}.Serve(theirs)
			return ours, nil
		},
	})
	return &operator{client: c, broker: group, clientHost: callerOf(r).clientHost}, err
}

// invoke sends a request to the member. It adds the original client's host for the audit log.
func (o *operator) invoke(ctx context.Context, code int32, h protocol.Header, body []byte) (*remoting.Command, error) {
	if o.clientHost != "" {
		h = admin.WithField{Header: h, Key: broker.FieldFor, Value: o.clientHost}
	}
	return o.client.Invoke(ctx, memberAddress, code, h, body)
}

// leader returns the operator's broker group as the target of a change.
func (o *operator) leader() admin.Leader { return admin.Leader{Name: o.broker, Invoke: o.invoke} }

// localConn is an in-memory connection. The broker treats it as local, and records the HTTP client's address as its
// peer.
type localConn struct {
	net.Conn
	client *net.TCPAddr
}

func (c localConn) RemoteAddr() net.Addr { return c.client }

func (c localConn) LocalAddr() net.Addr { return c.client }

// addressOf returns the remote address of a request.
func addressOf(r *http.Request) *net.TCPAddr {
	if from, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		return net.TCPAddrFromAddrPort(from)
	}
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
}

// clusterOperator returns an operator whose client has the routes of the whole cluster. As in applyAsTenant, it reaches
// a broker group through the local member, and others only for a caller who may update the cluster.
func (l *leaders) clusterOperator(r *http.Request, home string) (*operator, error) {
	var names []string
	for _, server := range l.local.registrations() {
		names = append(names, server.Address)
	}
	dial, o := l.dial, &operator{broker: home}
	if dial == nil {
		dial = resolve.DialWithin(attemptTimeout)
	}

	var err error
	o.client, err = client.New(client.Options{
		AccessKey:   r.Header.Get(headerAccessKey),
		SecretKey:   r.Header.Get(headerSecretKey),
		NameServers: names,
		Timeout:     readTimeout,
		Insist:      4 * readTimeout,
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			if slices.Contains(names, address) {
				return dial(ctx, address)
			}
			groups, err := o.client.Admin().Cluster(ctx, l.local.cluster())
			for _, g := range groups {
				if m := l.local.recovered(g.Name); m != nil && slices.Contains(slices.Collect(maps.Values(g.Addrs)), address) {
					return connectLocally(m, r), nil
				}
			}
			if refusal := callerOf(r).may(clusterResource, access.Update); refusal != nil {
				return nil, cmp.Or(err, admin.Denied(refusal))
			}
			return dial(ctx, address)
		},
	})
	return o, err
}

func connectLocally(m inspectable, r *http.Request) net.Conn {
	ours, theirs := net.Pipe()
	go m.ServeConn(context.WithoutCancel(r.Context()), localConn{theirs, addressOf(r)}) // until the client closes it
	return ours
}

// operation makes the change that a request asks for. i belongs to the local member of o.broker.
type operation[B, A any] func(ctx context.Context, o *operator, i *broker.Inspector, r *http.Request, body B) (A, error)

// serveChange returns a handler that calls do with an operator for the broker group in the path.
func serveChange[B, A any](rt *router, do operation[B, A]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if i, m := rt.inspector(w, r); i != nil {
			do.serve(w, r, i, rt.logger, func() (*operator, error) { return newOperator(m, r, r.PathValue("group")) })
		}
	}
}

// serveClusterChange returns a handler that calls do with an operator for the whole cluster.
func serveClusterChange[B, A any](l *leaders, do operation[B, A]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		for _, group := range l.topology.groups() {
			if m := l.local.recovered(group); m != nil {
				do.serve(w, r, m.Inspector(), l.logger, func() (*operator, error) { return l.clusterOperator(r, group) })
				return
			}
		}
		reply(w, http.StatusNotFound, failure(errNoBroker))
	}
}

// serve decodes the request body, runs the operation, and replies with the result.
func (do operation[B, A]) serve(w http.ResponseWriter, r *http.Request, i *broker.Inspector, logger hclog.Logger, connect func() (*operator, error)) {
	var body B
	if err := decode(r, &body); err != nil {
		reply(w, http.StatusBadRequest, failure(err))
		return
	}
	o, err := connect()
	if err != nil {
		reply(w, http.StatusInternalServerError, failure(err))
		return
	}
	defer o.client.Close()
	answer, err := do(r.Context(), o, i, r, body)
	if o.changed { // also if a part of it failed
		logger.Info("changed in the console", "brokerName", r.PathValue("group"), "request", r.Method+" "+r.URL.Path,
			"client", r.RemoteAddr, "user", r.Header.Get(headerAccessKey))
	}
	if errors.Is(err, client.ErrMessage) || errors.Is(err, client.ErrNoGroup) {
		reply(w, http.StatusBadRequest, failure(err))
		return
	}
	if err != nil {
		reply(w, refusedStatus(err), o.failure(err))
		return
	}
	reply(w, http.StatusOK, answer)
}

// failure is brokerFailure, and says whether the change may still take effect.
func (o *operator) failure(err error) Failure {
	f := brokerFailure(err)
	f.Unknown = o.isUnknown(err)
	return f
}

// brokerFailure returns the response body for an error, with the broker's remark if there is one.
func brokerFailure(err error) Failure {
	f := failure(err)
	if f.Sentence.Kind == "failed" {
		f = failure(say("broker_refuses", "{why}", "why", remarkOf(err)))
	}
	return f
}

func remarkOf(err error) string {
	var refused *client.ResponseError
	if errors.As(err, &refused) && refused.Remark != "" {
		return refused.Remark
	}
	return err.Error()
}

// routesAddress is the address of an operator's in-memory NameServer.
const routesAddress = "routes:1"
