package console

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime/pprof"
	"slices"
	"time"

	"github.com/raftmq/raftmq/console/internal/eventtext"
	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// nodeHandler serves the status of this node and of the others, and draining.
type nodeHandler struct {
	local        localMembers
	topology     *topology
	peers        *peers
	recorders    recorders
	drainer      Drainer
	version      string
	pid          int
	started      time.Time
	nameServer   string
	admins       func() []string
	awaited      func() []string
	layout       func() *layout.Layout
	floating     func() []FloatingAddress
	certificates func() []Certificate

	limitsReached func() []string
}

func (h *nodeHandler) getProcess(w http.ResponseWriter, _ *http.Request) {
	p := Process{
		Version:    h.version,
		PID:        h.pid,
		Started:    h.started,
		Now:        time.Now(),
		NameServer: h.nameServer,
		Groups:     h.topology.groups(),
		Members:    []MemberView{},
	}
	if h.certificates != nil {
		p.Certificates = slices.DeleteFunc(h.certificates(), func(c Certificate) bool { return time.Until(c.Expires) >= health.CertificateNotice })
	}
	if h.floating != nil {
		p.Floating = h.floating()
	}
	if h.awaited != nil {
		p.Awaited = h.awaited()
	}
	if h.admins != nil {
		p.Admins = h.admins()
	}

	for _, m := range h.local {
		v := viewMember(m.Status())
		v.Build = h.version
		if v.Failure = failureOf(m); v.Failure != "" {
			v.Role = "stopped"
		}
		if u := h.recorders[v.Group].Nodes()[v.Node]; u.DiskTotal > 0 { // sampled, so that this route does not wait for a disk that hangs
			v.DiskTotal = u.DiskTotal
			v.DiskFree = u.DiskFree
			v.DiskReserve = u.DiskReserve
			v.DiskSetAside = u.DiskSetAside
		}
		if b, can := current(m).(inspectable); can {
			if i := b.Inspector(); i != nil {
				v.Contradicting = i.Contradicting()
			}
		}
		if h.topology.nodeNames != nil {
			v.Peers = h.topology.nodeNames(v.Group)
		}
		if h.limitsReached != nil {
			v.LimitsReached = h.limitsReached()
		}
		v.Machine, v.Zone = h.placeOf(v.Node)
		p.Members = append(p.Members, v)
	}

	reply(w, http.StatusOK, p)
}

// placeOf returns the machine and the zone that the layout has for a node.
func (h *nodeHandler) placeOf(node string) (machine, zone string) {
	if h.layout == nil {
		return "", ""
	}
	if l := h.layout(); l != nil && l.Has(node) {
		return l.Node(node).Machine, l.Node(node).Zone
	}
	return "", ""
}

const nodesPath = "/v1/nodes"

// getNodes returns the status of all nodes.
func (h *nodeHandler) getNodes(w http.ResponseWriter, r *http.Request) {
	reply(w, http.StatusOK, h.peers.discover(r))
}

func (h *nodeHandler) getDrain(w http.ResponseWriter, _ *http.Request) {
	if d := h.requireDrainer(w); d != nil {
		reply(w, http.StatusOK, d.Drained())
	}
}

func (h *nodeHandler) drain(w http.ResponseWriter, r *http.Request) {
	if d := h.requireDrainer(w); d != nil {
		h.local.auditAll(r, eventtext.Drain)
		d.Drain()
		reply(w, http.StatusOK, d.Drained())
	}
}

func (h *nodeHandler) undrain(w http.ResponseWriter, r *http.Request) {
	if d := h.requireDrainer(w); d != nil {
		h.local.auditAll(r, eventtext.Undrain)
		d.Undrain()
		reply(w, http.StatusOK, d.Drained())
	}
}

func (h *nodeHandler) requireDrainer(w http.ResponseWriter) Drainer {
	if h.drainer == nil {
		reply(w, http.StatusNotFound, failure(errNoBroker))
	}
	return h.drainer
}

// Drain starts to move leadership and clients away from the process.
func (c Client) Drain(ctx context.Context) (d Drain, err error) {
	return d, c.call(ctx, http.MethodPost, "/v1/drain", nil, &d)
}

// Undrain returns the process to service.
func (c Client) Undrain(ctx context.Context) (d Drain, err error) {
	return d, c.call(ctx, http.MethodDelete, "/v1/drain", nil, &d)
}

// Drained returns the progress of a drain.
func (c Client) Drained(ctx context.Context) (d Drain, err error) {
	return d, c.call(ctx, http.MethodGet, "/v1/drain", nil, &d)
}

// goroutines answers with the stacks of all goroutines, for bug reports.
func goroutines(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	pprof.Lookup("goroutine").WriteTo(w, 2) // an error means that the client has gone
}

// Page returns a plain-text page such as /metrics. If the page is too long, it returns the beginning and an error.
func (c Client) Page(ctx context.Context, path string) (string, error) {
	resp, err := sendRequest(ctx, c, http.MethodGet, path, nil)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusServiceUnavailable { // with which /readyz says what is missing
		return "", decodeResponse(c, resp, nil)
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, answerBytesMax))
	if err == nil && len(b) == answerBytesMax {
		err = fmt.Errorf("admin port %s: %s is cut after %d bytes", c.Address, path, answerBytesMax)
	}
	return string(b), err
}
