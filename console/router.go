package console

import (
	"context"
	"errors"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console/internal/outbound"
	"github.com/raftmq/raftmq/raftlog"
)

// router finds the local member of the broker group that a path names, and proxies the request if there is none.
type router struct {
	local    localMembers
	topology *topology
	peers    *peers
	logger   hclog.Logger
}

// member finds the member of the group that the path names, or answers 404 with the groups that are here.
func (rt *router) member(w http.ResponseWriter, r *http.Request) (Member, bool) {
	var here []string
	for _, m := range rt.local {
		name := m.Status().Name
		if name == r.PathValue("group") {
			if failureOf(m) != "" && rt.proxy(w, r) {
				return nil, false
			}
			return current(m), true
		}
		here = append(here, name)
	}
	if rt.proxy(w, r) {
		return nil, false
	}
	reply(w, http.StatusNotFound, failure(say("not_here", "no member of broker group {group} here; this process has: {here}",
		"group", r.PathValue("group"), "here", strings.Join(here, ", "))))
	return nil, false
}

// node finds the member of the group that the path names, with its node, or answers why there is none.
func (rt *router) node(w http.ResponseWriter, r *http.Request) (Member, *raftlog.Node, bool) {
	m, ok := rt.member(w, r)
	if !ok {
		return nil, nil, false
	}
	node := m.Node()
	if node == nil {
		reply(w, http.StatusServiceUnavailable, failure(errRecovering))
	}
	return m, node, node != nil
}

// inspector finds the local member of the broker group in the path. If it returns nil, it has written the response.
func (rt *router) inspector(w http.ResponseWriter, r *http.Request) (*broker.Inspector, inspectable) {
	m, ok := rt.member(w, r)
	if !ok {
		return nil, nil
	}
	if b, can := m.(inspectable); can {
		if i := b.Inspector(); i != nil {
			return i, b
		}
	}
	reply(w, http.StatusServiceUnavailable, failure(errRecovering))
	return nil, nil
}

// serveQuery returns a handler that answers from the local member of the broker group in the path. If query finds
// nothing, the response is 404 with the error missing.
func serveQuery[T any](rt *router, missing error, query func(i *broker.Inspector, r *http.Request) (answer T, found bool, err error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		i, _ := rt.inspector(w, r)
		if i == nil {
			return
		}
		answer, found, err := query(i, r)
		switch {
		case err != nil:
			reply(w, statusOf(err), failure(err))
		case !found:
			reply(w, http.StatusNotFound, failure(missing))
		default:
			reply(w, http.StatusOK, answer)
		}
	}
}

// headerAnyNode allows a request to be proxied if this node has no member of the broker group. The web console sends
// it; commands do not.
const headerAnyNode = "X-Any-Node"

// proxiedHeaders are copied to a proxied request. Origin headers are not, because this node has checked them.
var proxiedHeaders = []string{"Authorization", "Content-Type", "Accept", headerAction}

// proxy forwards a request for a broker group without a local member to a node that has one, which authorizes the
// caller again. It returns false if it has not written a response.
func (rt *router) proxy(w http.ResponseWriter, r *http.Request) bool {
	if r.Header.Get(headerAnyNode) == "" || rt.topology.listener == nil {
		return false
	}
	to := rt.peers.adminOfGroup(r, r.PathValue("group"))
	if to == "" {
		return false
	}
	if r.Method != http.MethodGet && hasPassword(r) {
		reply(w, http.StatusMisdirectedRequest, failure(say("password_stays", "broker group {group} is on other nodes, and passwords do not travel between nodes; do this at http://{to}", "group", r.PathValue("group"), "to", to)))
		return true
	}

	body, err := bufferBody(r)
	if err != nil {
		reply(w, http.StatusBadRequest, failure(badBody(err)))
		return true
	}
	r, done := rt.peers.withProxyDeadline(r, to)
	defer done()

	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(&url.URL{Scheme: "http", Host: to})
			p.Out.Host, p.Out.Header = to, http.Header{} // without headerAnyNode: it goes no further
			rt.peers.onBehalfOf(r).attach(p.Out, body)
			for _, name := range proxiedHeaders {
				if value := p.In.Header.Get(name); value != "" && (name != "Authorization" || rt.topology.trusts(to)) {
					p.Out.Header.Set(name, value)
				}
			}
		},
		Transport:     outbound.Transport(rt.peers.dial),
		FlushInterval: -1, // a backup is long
		ErrorLog:      errorLog(rt.logger),
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			if r.Method != http.MethodGet && !outbound.NotSent(err) {
				reply(w, http.StatusBadGateway, outcomeUnknown(to, err))
				return
			}
			reply(w, http.StatusBadGateway, failure(say("others_silent", "broker group {group} is on other nodes, and {to} does not answer: {why}",
				"group", r.PathValue("group"), "to", to, "why", err.Error())))
		},
	}
	proxy.ServeHTTP(w, r)
	return true
}

// adminOfGroup returns the admin port of a member of a broker group that runs elsewhere, "" if none answers. A user who
// may not see the cluster cannot find the leader, and gets the first port of the cluster file that answers.
func (ps *peers) adminOfGroup(r *http.Request, group string) string {
	seen := ps.discover(r)
	if at := seen.adminOfGroup(group); at != "" || len(seen.Denied) == 0 || ps.topology.nodeNames == nil {
		return at
	}
	for _, node := range ps.topology.nodeNames(group) {
		if at := ps.topology.adminOf(group, node); at != "" && ps.ping(r.Context(), at) == nil {
			return at
		}
	}
	return ""
}

// getFromGroup reads a path, with the rights of r's caller, from a node that has a member of a broker group.
func (ps *peers) getFromGroup(ctx context.Context, r *http.Request, group, path string, answer any) error {
	at := ps.adminOfGroup(r, group)
	if at == "" {
		return errors.New("none of its admin ports answers")
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return ps.onBehalfOf(r).Client(at).call(ctx, http.MethodGet, path, nil, answer)
}

// withProxyDeadline limits a proxied request. A read gets a timeout, so that a page soon turns from a hanging node to
// its successor. A download has no limit, and a change lasts while the other node answers pings.
func (ps *peers) withProxyDeadline(r *http.Request, to string) (*http.Request, context.CancelFunc) {
	if r.Method != http.MethodGet {
		ctx, done := whileReachable(r.Context(), func(ctx context.Context) error { return ps.ping(ctx, to) })
		return r.WithContext(ctx), done
	}
	if isDownload(r.URL.Path) {
		return r, func() {}
	}
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	check := time.AfterFunc(enrichTimeout, func() {
		if ps.ping(ctx, to) != nil { // the node hangs, rather than being slow with this request
			cancel()
		}
	})
	return r.WithContext(ctx), func() { check.Stop(); cancel() }
}

// isDownload reports whether the response to a path is a file of any size.
func isDownload(path string) bool {
	return strings.HasSuffix(path, "/backup") || strings.HasSuffix(path, exportSuffix)
}

// hasPassword reports whether a request names a user with its password, or may have one in its body.
func hasPassword(r *http.Request) bool {
	return r.Header.Get(headerSecretKey) != "" || strings.Contains(r.URL.Path, "/users/")
}

// adminOfGroup returns the admin port of a broker group's leader, else that of another member, else "".
func (c *Nodes) adminOfGroup(group string) (admin string) {
	if l := c.Leader(group); l != nil {
		return l.Admin
	}
	for _, m := range c.Members {
		if m.Group == group && m.Failure == "" {
			return m.Admin
		}
	}
	return ""
}

// enrichTimeout limits the wait for optional details from other members.
const enrichTimeout = 500 * time.Millisecond

// exportSuffix ends the path of an export.
const exportSuffix = "/dead-letters/export"
