package console

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/console/internal/history"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/internal/units"
	"github.com/raftmq/raftmq/remoting/message"
)

// findingsHandler collects the facts for the rules of package health, and serves their findings.
type findingsHandler struct {
	local     localMembers
	topology  *topology
	peers     *peers
	router    *router
	recorders recorders
}

const healthPath = "/v1/health"

// thresholdParameters are the query parameters that override a threshold for one request.
var thresholdParameters = []string{"idle", "behind", "growth_window", "growth", "dead_letter_window", "backup_age", "disk_window", "disk_horizon"}

func parseThresholds(query url.Values) (health.Thresholds, error) {
	t := health.Defaults()
	for name, to := range map[string]*time.Duration{
		"idle": &t.Idle, "behind": &t.Behind, "growth_window": &t.GrowthWindow, "dead_letter_window": &t.DeadLetterWindow,
		"backup_age": &t.BackupAge, "disk_window": &t.DiskWindow, "disk_horizon": &t.DiskHorizon,
	} {
		if text := query.Get(name); text != "" {
			d, err := units.ParseSignedDuration(text)
			if err != nil || d <= 0 {
				return t, badParameter{name, say("bad_duration", "{text} is not a duration such as 30s or 2h", "text", strconv.Quote(text))}
			}
			*to = d
		}
	}
	growth, err := parseNumber(query.Get("growth"), int(t.Growth))
	if err != nil {
		return t, badParameter{"growth", err}
	}
	t.Growth = max(1, int64(growth))
	return t, nil
}

// getHealth answers with the findings about the nodes and about every broker group, or with ?consumer= only about that
// consumer group. A broker group without a local member is asked for its own.
func (h *findingsHandler) getHealth(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	limits, err := parseThresholds(query)
	if err != nil {
		reply(w, http.StatusBadRequest, failure(err))
		return
	}
	var found []health.Finding
	if query.Get("consumer") == "" {
		seen := h.peers.discover(r)
		found = seen.findings(h.unseenLocal(seen)...)
	}
	groups := h.topology.groups()
	remote := make([]health.Report, len(groups))
	var asking sync.WaitGroup
	for n, group := range groups {
		if m := h.local.recovered(group); m != nil {
			found = append(found, h.checkGroup(m, r, limits)...)
		} else {
			asking.Go(func() { remote[n] = h.askGroup(r, group) })
		}
	}
	asking.Wait()
	if query.Get("merge") == "true" {
		reply(w, http.StatusOK, mergedReport(found, remote))
		return
	}
	reply(w, http.StatusOK, health.NewReport(found, remote...))
}

// mergedReport joins findings and reports, with one finding for those that differ only in their broker group. It
// empties the reports.
func mergedReport(found []health.Finding, reports []health.Report) health.Report {
	for n := range reports {
		found, reports[n].Findings = append(found, reports[n].Findings...), nil
	}
	return health.NewReport(health.Merge(found), reports...)
}

// unseenLocal returns a finding for each local member of whose broker group no admin port has answered, not even this
// one. The rules about nodes have nothing to judge then, which must not count as healthy.
func (h *findingsHandler) unseenLocal(seen *Nodes) (found []health.Finding) {
	own, members := h.topology.listener.Addr().String(), seen.membersByGroup()
	err := seen.failures[own]
	if err == nil || IsDenied(err) { // a refusal has a finding already
		return nil
	}
	for _, m := range h.local {
		if st := m.Status(); len(members[st.Name]) == 0 {
			f := health.AdminUnreachable.Find("node", st.Node, "group", st.Name, "address", own).Failing()
			f.Detail = err.Error()
			found = append(found, f)
		}
	}
	return found
}

// askGroup returns the report of a broker group without a local member, or a report that says why there is none.
func (h *findingsHandler) askGroup(r *http.Request, group string) health.Report {
	seen := h.peers.discover(r)
	at := seen.adminOfGroup(group)
	if at == "" {
		return health.NewReport(h.unseen(group, seen))
	}
	ctx, cancel := context.WithTimeout(r.Context(), peerTimeout)
	defer cancel()
	report, err := fetchGroupHealth(ctx, h.peers.onBehalfOf(r).Client(at), group, r.URL.Query())
	if err != nil {
		return health.NewReport(seen.unchecked(group, at, err))
	}
	return report
}

// unchecked returns the finding for a broker group whose admin port failed to report its health. There is none for a
// member that is recovering, which the rules about nodes report.
func (c *Nodes) unchecked(group, admin string, err error) []health.Finding {
	node := c.Members[slices.IndexFunc(c.Members, func(m NodeMember) bool { return m.Group == group && m.Admin == admin })].Node
	switch {
	case IsDenied(err):
		return []health.Finding{c.deniedFinding(admin, err)}
	case hasStatus(err, http.StatusNotFound):
		return []health.Finding{health.OlderRelease.Find("node", node, "group", group)}
	case hasStatus(err, http.StatusServiceUnavailable):
		return nil
	}
	f := health.AdminUnreachable.Find("node", node, "group", group, "address", admin)
	f.Detail = err.Error()
	return []health.Finding{f}
}

func hasStatus(err error, status int) bool {
	var refused *RefusedError
	return errors.As(err, &refused) && refused.Status == status
}

// unseen returns the finding for a broker group of which no member has answered. It is down only if all its nodes were
// asked: admin ports that listen on loopback cannot be. A node that refuses the caller has a finding already.
func (h *findingsHandler) unseen(group string, seen *Nodes) []health.Finding {
	var failures []error
	if h.topology.nodeNames != nil {
		for _, node := range h.topology.nodeNames(group) {
			failures = append(failures, seen.failures[h.topology.adminOf(group, node)])
		}
	}
	switch {
	case slices.ContainsFunc(failures, IsDenied):
		return nil
	case len(failures) == 0 || slices.Contains(failures, nil):
		return []health.Finding{health.GroupUnreachable.Find("group", group)}
	}
	return []health.Finding{health.GroupDown.Find("group", group)}
}

func (h *findingsHandler) getGroupHealth() http.HandlerFunc {
	return serveQuery(h.router, nil, func(_ *broker.Inspector, r *http.Request) (health.Report, bool, error) {
		limits, err := parseThresholds(r.URL.Query())
		if err != nil {
			return health.Report{}, false, err
		}
		return health.NewReport(h.checkGroup(h.local.recovered(r.PathValue("group")), r, limits)), true, nil
	})
}

// checkGroup returns the findings about a local member's broker group that the caller may see. It judges the newest
// sample. With ?consumer= it judges only that consumer group.
func (h *findingsHandler) checkGroup(m inspectable, r *http.Request, limits health.Thresholds) (found []health.Finding) {
	group := m.Status().Name
	now := time.Now()
	st := m.State()
	recorder := h.recorders[group]
	c := callerOf(r)
	only := r.URL.Query().Get("consumer")
	latest, counted := recorder.Latest(), 0
	for i := range latest.Consumers {
		sample := &latest.Consumers[i]
		if only != "" && sample.Name != only {
			continue
		}
		settings := st.Group(sample.Name)
		if settings == nil || message.IsSystemGroup(sample.Name) || !c.seesGroup(sample.Name) {
			continue
		}
		facts := consumerFacts(sample, latest)
		facts.Paused = !settings.ConsumeEnable
		facts.LagHistory = func() []float64 { return recorder.Lag(sample.Name, limits.GrowthWindow, now) }
		if since := now.Add(-limits.DeadLetterWindow); sample.LastDeadLetter.After(since) {
			facts.NewDeadLetters = 1
			if counted++; counted <= health.PerRuleMax { // counting reads from disk, and the report lists no more
				facts.NewDeadLetters = countSince(st, message.DLQTopic(sample.Name), since)
			}
		}
		found = limits.CheckConsumer(found, group, &facts)
	}

	for _, f := range checkDisks(m.Status(), recorder, limits, now) {
		consumer := f.Params["consumer"]
		isSelected := only == "" || only == consumer
		if isSelected && (c.seesCluster() || (consumer != "" && c.seesGroup(consumer))) {
			found = append(found, f)
		}
	}

	if only != "" || !c.seesCluster() {
		return found
	}
	found = append(found, checkUnread(group, m.Inspector().HiddenMessages(), st.Events(0), now)...)
	found = append(found, checkRepairs(group, st.Events(0), now)...)
	if backup := st.LastEvent(broker.EventBackup); backup != nil {
		found = append(found, limits.CheckBackup(group, time.UnixMilli(backup.Time), now)...)
		found = append(found, limits.CheckFileBackup(group, broker.LastFileBackup(st), time.UnixMilli(backup.Time), now)...)
	}
	return found
}

// checkDisks judges the disks of a broker group's members, and what holds its log.
func checkDisks(status broker.Status, recorder *history.Recorder, limits health.Thresholds, now time.Time) []health.Finding {
	nodes := recorder.Nodes()
	var disks []health.Disk
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		u := nodes[node]
		if u.DiskTotal == 0 {
			continue
		}
		d := health.Disk{
			Node:    node,
			Free:    u.DiskFree,
			Reserve: u.DiskReserve,
			FreeMin: u.Outlook.FreeMin,
			Room:    u.Outlook.Room,
			Deletes: u.Outlook.Deletes,
		}
		d.SetAside, d.RetentionFits = u.DiskSetAside, time.Duration(u.RetentionFitsSeconds)*time.Second
		d.History, d.Step = recorder.DiskFree(node, limits.DiskWindow, now)
		if u.Outlook != (broker.DiskOutlook{}) {
			d.Held = func(window time.Duration) ([]float64, time.Duration) { return recorder.DiskHeld(node, window, now) }
		}
		disks = append(disks, d)
	}

	leader := nodes[nodeOf(string(status.Raft.Leader))]
	var backlogs []health.Backlog
	for _, b := range leader.Backlogs {
		backlogs = append(backlogs, health.Backlog(b))
	}
	return limits.CheckDisks(status.Name, disks, health.Holder(leader.LogHolder), backlogs...)
}

// consumerFacts sums a sample over its topics. Broadcasting clients keep their offsets themselves, so the broker's lag
// says nothing about them.
func consumerFacts(sample *broker.ConsumerSample, latest *history.Snapshot) health.Consumer {
	current := latest.Consumer(sample.Name)
	facts := health.Consumer{
		Name:         sample.Name,
		Active:       sample.Clients > 0 || current.Out > 0,
		Inconsistent: sample.Contradicts,
		Full:         sample.Full,
	}
	for _, s := range sample.Skips {
		facts.Skips = append(facts.Skips, health.Skips{Topic: s.Topic, Count: s.Count, By: s.By, For: s.For})
	}
	if sample.Broadcasts {
		return facts
	}
	facts.Retries = sample.Retries
	if !sample.OldestRetry.IsZero() {
		facts.RetryAge = time.Since(sample.OldestRetry)
	}
	for _, p := range sample.Topics {
		facts.Lag += p.Lag
		if p.Lag > 0 && !p.Oldest.IsZero() {
			facts.LagAge = max(facts.LagAge, time.Since(p.Oldest))
		}
	}
	return facts
}

// countSince returns the number of retained messages of a topic that were stored at or after a time.
func countSince(st *state.State, topic string, since time.Time) (n int64) {
	t := st.Topic(topic)
	if t == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second) // for the object store
	defer cancel()
	for queue := range t.Queues() {
		k := consumequeue.Key{Topic: t.ID, Queue: queue}
		if first, err := st.Blocking(ctx).OffsetByTime(k, since.UnixMilli(), false); err == nil {
			n += int64(st.Range(k).Max - first)
		}
	}
	return n
}

func fetchGroupHealth(ctx context.Context, c Client, group string, query url.Values) (report health.Report, err error) {
	err = c.call(ctx, http.MethodGet, groupPath(group, "health")+"?"+query.Encode(), nil, &report)
	return report, err
}

// Health judges the nodes, and asks a member of each broker group for its findings. A broker group that cannot be
// asked, or runs an older release, is a finding too. Findings that differ only in their broker group are merged.
func (c *Nodes) Health(ctx context.Context) (health.Report, error) {
	var reports []health.Report
	var failures []error
	found := c.findings()
	for _, group := range c.Groups() {
		at := c.adminOfGroup(group)
		if at == "" {
			continue // all its members have failed, which the rules about nodes report
		}
		report, err := fetchGroupHealth(ctx, c.Client(at), group, nil)
		if hasStatus(err, http.StatusNotFound) {
			found = append(found, c.unchecked(group, at, err)...)
			continue
		}
		reports, failures = append(reports, report), append(failures, err)
	}
	for _, group := range c.Unseen() {
		found = append(found, health.GroupUnreachable.Find("group", group))
	}
	return mergedReport(found, reports), errors.Join(failures...)
}
