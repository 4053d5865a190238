package console

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/raftlog"
)

// healthHandler serves the liveness, readiness and startup probes.
type healthHandler struct {
	local           localMembers
	nameServer      string
	nameServerReady func() error
	balancerTold    func(group string)
	starting        func(group string) error
	lastWorking     sync.Map // broker group → time.Time at which a load balancer's check last found the member working
}

// stalledMax is the age of a storage call from which on a member counts as not ready (design D12).
const stalledMax = health.StalledAfter

// healthz: the process is alive, whatever its role. With ?verbose also what is known of the members' disks, good or bad: a restart heals
// none of it.
func (h *healthHandler) healthz(w http.ResponseWriter, r *http.Request) {
	checks := []check{{name: "process", ok: true}}
	for _, m := range h.local {
		st := m.Status()
		if why := failureOf(m); why != "" {
			checks = append(checks, check{name: st.Name + " STOPPED: " + why, ok: true})
			continue
		}
		checks = append(checks, check{name: st.Name + " log: " + logDetail(st.Raft), ok: true})
	}
	answer(w, r, checks)
}

// logDetail is what is known of a member's log on disk.
func logDetail(r raftlog.Status) string {
	if r.Damage != "" {
		return "DAMAGED: " + r.Damage
	}
	s := r.Scrub
	switch {
	case s.Rate == 0:
		return "no damage known; scrub is off"
	case s.LastPass.IsZero():
		return fmt.Sprintf("no damage known; scrub at %d bytes a second, %d bytes of the first pass done", s.Rate, s.Bytes)
	}
	return fmt.Sprintf("no damage known; scrub at %d bytes a second, %d passes, the last ended %s", s.Rate, s.Passes, s.LastPass.UTC().Format(time.RFC3339))
}

// startupz: every member has recovered its log and state, rebuilds them, has failed, or waits for a group that others make or add it to. A start again would not help those.
func (h *healthHandler) startupz(w http.ResponseWriter, r *http.Request) {
	var checks []check
	for _, m := range h.local {
		st := m.Status()
		checks = append(checks, check{st.Name + " recovered", st.Recovered || st.Raft.State == "waiting" || st.Rebuilding != "" || failureOf(m) != "", fmt.Sprintf("applied %d", st.Raft.AppliedIndex)})
	}
	answer(w, r, checks)
}

// readyz: clients may be sent here. With ?role=leader only if every member here leads its group, with ?role=follower if it follows. With
// ?group=NAME only the member of that broker group counts. With ?standby a member that waits for its broker group is ready too.
func (h *healthHandler) readyz(w http.ResponseWriter, r *http.Request) {
	var checks []check
	group := r.URL.Query().Get("group")
	if r.URL.Query().Has("balancer") && len(h.local) > 0 {
		h.answerBalancer(w, group)
		return
	}
	for _, m := range h.local {
		switch st, why := m.Status(), failureOf(m); {
		case group != "" && group != st.Name:
		case why != "":
			checks = append(checks, check{st.Name + " running", false, why})
		case st.Raft.State == "waiting" && r.URL.Query().Has("standby"):
			checks = append(checks, check{name: st.Name + " waiting", ok: true})
		default:
			checks = append(checks, readiness(st, r.URL.Query().Get("role"))...)
			checks = append(checks, startChecks(h.starting, st.Name)...)
		}
	}
	checks = append(checks, startChecks(h.starting, "")...)
	if group != "" && len(checks) == 0 {
		checks = append(checks, check{"group", false, fmt.Sprintf("this node has no member of broker group %q", group)})
	}
	if h.nameServer != "" {
		c := check{name: "namesrv", ok: true}
		if ready := h.nameServerReady; ready != nil {
			if err := ready(); err != nil {
				c.ok, c.why = false, err.Error()
			}
		}
		checks = append(checks, c)
	}
	answer(w, r, checks)
}

// electionGrace is how long a member that has stopped working keeps its place in a load balancer. All members are
// without a leader during an election, and hold their clients' requests meanwhile.
const electionGrace = 2 * time.Second

// answerBalancer serves /readyz?balancer, for a load balancer that resets the sessions of a failed member. 200 invites
// new clients, 404 only keeps the present ones (HAProxy's disable-on-404), and 503 sends them away. Without a broker
// group the best member counts, because the gRPC port serves all of them.
func (h *healthHandler) answerBalancer(w http.ResponseWriter, group string) {
	status, text := http.StatusServiceUnavailable, "not serving"
	for _, m := range h.local {
		switch st := m.Status(); {
		case group != "" && group != st.Name, failureOf(m) != "", !h.worksOrJustDid(st):
		case !st.Leaving:
			status, text = http.StatusOK, "ok"
		case status != http.StatusOK:
			status, text = http.StatusNotFound, "leaving"
		}
	}
	if status == http.StatusNotFound && group != "" && h.balancerTold != nil {
		h.balancerTold(group)
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	fmt.Fprintln(w, text)
}

// worksOrJustDid ignores the NameServers: clients that have the route need none.
func (h *healthHandler) worksOrJustDid(st broker.Status) bool {
	if st.Serving && st.Raft.Damage == "" && st.Raft.Stalled < stalledMax {
		h.lastWorking.Store(st.Name, time.Now())
	}
	last, ok := h.lastWorking.Load(st.Name)
	return ok && time.Since(last.(time.Time)) < electionGrace
}

func readiness(st broker.Status, role string) []check {
	var failures []string
	for address, result := range st.NameServers {
		if result != "ok" {
			failures = append(failures, address+": "+result)
		}
	}
	slices.Sort(failures)
	checks := []check{
		{st.Name + " recovered", st.Recovered, recovers(st)},
		{st.Name + " leader known", st.Raft.Leader != "", fmt.Sprintf("no leader in term %d", st.Raft.Term)},
		{st.Name + " serving", st.Serving, fmt.Sprintf("%s, applied %d of commit %d", st.Raft.State, st.Raft.AppliedIndex, st.Raft.LeaderCommit)},
		{st.Name + " registered", len(failures) < len(st.NameServers), fmt.Sprintf("at none of %d NameServers: %s", len(st.NameServers), strings.Join(failures, "; "))},
		{st.Name + " log", st.Raft.Damage == "", st.Raft.Damage},
		{st.Name + " disk", st.Raft.Stalled < stalledMax, "a storage call has been running for " + st.Raft.Stalled.String()},
	}
	if role != "" {
		checks = append(checks, check{st.Name + " role", (role == "leader") == (st.BrokerID == 0), "is " + st.Raft.State})
	}
	return checks
}

// recovers says what a member does before it has recovered.
func recovers(st broker.Status) string {
	if st.Raft.State == "waiting" {
		return "it waits for its group: " + st.Raft.Waiting
	}
	if st.Rebuilding != "" {
		return "it is " + st.Rebuilding
	}
	return "log and state are being opened"
}

// answer writes 200 or 503, with every check on a line if the request says ?verbose, else only what fails.
func answer(w http.ResponseWriter, r *http.Request, checks []check) {
	status, text := http.StatusOK, strings.Builder{}
	verbose := r.URL.Query().Has("verbose")
	for _, c := range checks {
		if !c.ok {
			status = http.StatusServiceUnavailable
			fmt.Fprintf(&text, "[-] %s: %s\n", c.name, c.why)
		} else if verbose {
			fmt.Fprintf(&text, "[+] %s\n", c.name)
		}
	}
	if text.Len() == 0 {
		text.WriteString("ok\n")
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	w.Write([]byte(text.String()))
}
