package placement

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Cluster is the cluster that an operation works on.
type Cluster struct {
	Client *client.Client
	Name   string // may be "" if the NameServers know only one

	operation string // the id of the operation whose steps are taken, on the catalog's leader
}

// survey has the answers of the leaders about one topic.
type survey struct {
	topic   string
	leaders map[string]string  // the addresses of all registered broker groups
	status  map[string]*Status // the statuses of those that were asked and have answered
	failed  map[string]error   // the errors of those that were asked and have not
}

// call sends a request with a JSON body, and decodes the response into result unless that is nil.
func (c Cluster) call(ctx context.Context, addr string, code int32, topic string, request, result any) error {
	body, _ := json.Marshal(request) // plain structs always encode
	resp, err := c.Client.Invoke(ctx, addr, code, &protocol.TopicHeader{Topic: topic}, body)
	if client.IsCode(err, protocol.RequestCodeNotSupported) {
		return refuse("%s does not run raftmq 0.6 or later", addr)
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(resp.Body, result)
}

// survey asks the broker groups for which request returns something.
func (c Cluster) survey(ctx context.Context, topic string, request func(group string) *StatusRequest) (*survey, error) {
	brokers, err := c.Client.Admin().Cluster(ctx, c.Name)
	if err != nil {
		return nil, err
	}
	if len(brokers) == 0 {
		return nil, errors.New("no broker group is registered; see: raftmq cluster status")
	}

	s := &survey{topic: topic, leaders: map[string]string{}, status: map[string]*Status{}, failed: map[string]error{}}
	for _, b := range brokers {
		if b.Cluster != brokers[0].Cluster {
			return nil, refuse("the NameServers know the clusters %s and %s; choose one with --cluster", brokers[0].Cluster, b.Cluster)
		}
		s.leaders[b.Name] = b.Leader()
	}

	var asking sync.WaitGroup // at the same time, so that a broker group that hangs takes no time from the others
	answers, failures := make([]*Status, len(brokers)), make([]error, len(brokers))
	for i, b := range brokers {
		if req := request(b.Name); req != nil {
			asking.Go(func() { failures[i] = c.call(ctx, b.Leader(), CodeStatus, topic, req, &answers[i]) })
		}
	}
	asking.Wait()

	for i, b := range brokers {
		if failures[i] != nil {
			s.failed[b.Name] = fmt.Errorf("broker group %s: %w", b.Name, failures[i])
		} else if answers[i] != nil && answers[i].State != Retired {
			s.status[b.Name] = answers[i]
		}
	}
	if len(s.status) == 0 && len(s.failed) > 0 {
		return nil, s.err()
	}
	return s, nil
}

// surveyAll asks all registered broker groups.
func (c Cluster) surveyAll(ctx context.Context, topic string) (*survey, error) {
	return c.survey(ctx, topic, func(string) *StatusRequest { return &StatusRequest{Load: true} })
}

// arrivalTime is how long a broker group that the catalog lists may take to appear in the routes.
const arrivalTime = 5 * time.Second

const arrivalPause = 200 * time.Millisecond

// surveyFor is surveyAll for a choice among the broker groups. It waits a little for those of the catalog that sel may
// choose and that are not registered, and returns an error if one of them is still being created then.
func (c Cluster) surveyFor(ctx context.Context, topic string, sel Selection) (*survey, error) {
	end := time.Now().Add(arrivalTime)
	if deadline, ok := ctx.Deadline(); ok {
		end = time.Now().Add(min(arrivalTime, time.Until(deadline)/2))
	}
	for {
		s, err := c.surveyAll(ctx, topic)
		if err != nil {
			return nil, err
		}
		all, err := c.Client.Admin().BrokerGroups(ctx, c.Name)
		if err != nil {
			return nil, err
		}
		missing := s.lacks(all, sel)
		if len(missing) > 0 && time.Now().Before(end) && wait.Sleep(ctx, arrivalPause) {
			continue
		}
		for _, g := range missing {
			if g.State == client.BrokerGroupCreating {
				return nil, fmt.Errorf("broker group %s is still being created; see raftmq cluster moves, or choose others with --groups", g.Name)
			}
		}
		return s, nil
	}
}

// surveyNamed is surveyFor for a change that needs no particular broker groups unless sel says so.
func (c Cluster) surveyNamed(ctx context.Context, topic string, sel Selection) (*survey, error) {
	if sel.isZero() {
		return c.surveyAll(ctx, topic)
	}
	return c.surveyFor(ctx, topic, sel)
}

// lacks returns those of the cluster's broker groups that sel needs, and that were not registered for s.
func (s *survey) lacks(all []client.BrokerGroup, sel Selection) []client.BrokerGroup {
	wantsMore := sel.isZero() || sel.Count > len(s.groups(isActive))
	return slices.DeleteFunc(all, func(g client.BrokerGroup) bool {
		isNeeded := wantsMore || slices.Contains(sel.Names, g.Name)
		return !isNeeded || s.leaders[g.Name] != ""
	})
}

// requireAll returns an error unless every broker group of the cluster has answered s.
func (c Cluster) requireAll(ctx context.Context, s *survey) error {
	absent, err := c.Client.Admin().Absent(ctx, c.Name)
	if err == nil && len(absent) > 0 {
		err = fmt.Errorf("all broker groups must be up, but no member of %s is registered; see: raftmq cluster status", strings.Join(absent, ", "))
	}
	return cmp.Or(err, s.err())
}

// holders returns the broker groups in which the catalog has the topic. It returns none if the catalog group has not
// said so, or if the topic was only created on first use.
func (s *survey) holders() (groups []string) {
	for _, status := range s.status {
		groups = append(groups, status.Holders...)
	}
	return groups
}

// requireHolders returns an error unless every broker group that may have the topic has answered s.
func (c Cluster) requireHolders(ctx context.Context, s *survey) error {
	holders := s.holders()
	if len(holders) == 0 || slices.ContainsFunc(s.groups(hasTopic), func(group string) bool { return !slices.Contains(holders, group) }) {
		return c.requireAll(ctx, s) // the catalog does not know where it was created on first use
	}
	return s.requireEach(holders)
}

func (s *survey) requireEach(holders []string) error {
	for _, group := range holders {
		if s.status[group] == nil {
			const format = "all broker groups of topic %s must be up, but no member of %s is registered; see: raftmq cluster status"
			return cmp.Or(s.failed[group], fmt.Errorf(format, s.topic, group))
		}
	}
	return nil
}

func (s *survey) err() error {
	var all []error
	for _, group := range slices.Sorted(maps.Keys(s.failed)) {
		all = append(all, s.failed[group])
	}
	return client.JoinFailures(len(s.failed)+len(s.status), all)
}

// require returns an error unless the broker group has answered.
func (s *survey) require(group string) error {
	if s.status[group] != nil {
		return nil
	}
	return cmp.Or(s.failed[group], fmt.Errorf("broker group %s is not registered", group))
}

// groups returns the broker groups that have answered and that keep accepts, sorted.
func (s *survey) groups(keep func(*Status) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.status)), func(group string) bool { return !keep(s.status[group]) })
}

func isActive(s *Status) bool   { return s.State == Active }
func hasTopic(s *Status) bool   { return s.Topic != nil }
func isWritable(s *Status) bool { return s.Topic != nil && s.Topic.Write > 0 }

// newest returns the broker group whose topic has the highest version, and that topic. It is nil if none has the topic.
func (s *survey) newest() (group string, topic *TopicStatus) {
	for _, g := range s.groups(hasTopic) {
		if t := s.status[g].Topic; topic == nil || t.Version > topic.Version {
			group, topic = g, t
		}
	}
	return group, topic
}

// writeQueues returns the write queues of the broker groups that have the topic.
func (s *survey) writeQueues() topicattr.Layout {
	l := topicattr.Layout{}
	for _, group := range s.groups(hasTopic) {
		l[group] = s.status[group].Topic.Write
	}
	return l
}

func (s *survey) errNoTopic() error {
	return cmp.Or[error](s.err(), refusal{admin.NoTopic(s.topic)})
}

// checkResizable returns an error if the topic is of a kind that cannot be resized.
func (s *survey) checkResizable() error {
	for _, group := range s.groups(hasTopic) {
		switch t := s.status[group].Topic; {
		case t.Static:
			return refuse("%s", RemarkStaticQueues(s.topic))
		case t.Ordered == OrderedByCompaction:
			return errCompacted(s.topic)
		case t.Managed:
			return errManaged(s.topic)
		}
	}
	return nil
}

// adviseResize returns a refusal that advises a resize, or else the reason why the topic cannot be resized.
func (s *survey) adviseResize(format string, args ...any) error {
	return cmp.Or(s.checkResizable(), refuse(format, args...))
}

// requireCatalog returns an error unless one change can reach all of groups.
func (s *survey) requireCatalog(groups []string) error {
	for _, group := range groups {
		if len(groups) > 1 && s.status[group].CatalogGroup == "" {
			return refuse("broker group %s does not follow the cluster catalog; run raftmq cluster adopt first", group)
		}
	}
	return nil
}

// place replaces the placement that s has seen.
func (c Cluster) place(ctx context.Context, s *survey, write topicattr.Layout, fixed string, resize *Resize) error {
	return c.commit(ctx, s, write, Change{Layout: fixed, Resize: resize})
}

// commit adds the versions and the queues to a change, and sends it.
func (c Cluster) commit(ctx context.Context, s *survey, write topicattr.Layout, change Change) error {
	via, newest := s.newest()
	// A version from the clock is higher than those of a deleted topic of the same name, whose command may still run.
	change.Expected, change.Version = newest.Version, max(newest.Version+1, time.Now().UnixMilli())
	change.Groups, change.Operation = map[string]Queues{}, c.operation
	for group, n := range write {
		change.Groups[group] = Queues{Write: n}
	}
	for _, group := range s.groups(hasTopic) {
		q := s.status[group].Topic.Queues
		q.Write = write[group]
		change.Groups[group] = q
	}
	return c.call(ctx, s.leaders[via], CodeChange, s.topic, change, nil)
}

// Selection chooses broker groups, either by name or by number. The zero value chooses none.
type Selection struct {
	Names []string
	Count int
	// Queues, if set, has the queues that a new ordered topic gets in each of Names.
	Queues topicattr.Layout `json:"-"`
	// Selector, if set, is that of a new ordered topic.
	Selector *topicattr.Selector `json:"-"`
}

// ParseSelection parses a number, or names that are separated by commas.
func ParseSelection(text string) (Selection, error) {
	if n, err := strconv.Atoi(text); err == nil {
		if n < 1 {
			return Selection{}, errors.New("a topic needs at least one broker group")
		}
		return Selection{Count: n}, nil
	}
	names := strings.Split(text, ",")
	slices.Sort(names)
	if names[0] == "" || len(slices.Compact(slices.Clone(names))) < len(names) {
		return Selection{}, errors.New("give a number, or different broker groups separated by commas")
	}
	return Selection{Names: names}, nil
}

func (sel Selection) isZero() bool { return sel.Count == 0 && len(sel.Names) == 0 }

// choose returns the broker groups of a selection, sorted. A number prefers those that have write queues of the topic,
// and then those with the fewest queues. The zero Selection gives all that are not being retired.
func (s *survey) choose(sel Selection) ([]string, error) {
	active := s.groups(isActive)
	for _, name := range sel.Names {
		switch status := s.status[name]; {
		case status == nil:
			return nil, cmp.Or(s.failed[name], refuse("no broker group %s is registered; available: %s", name, strings.Join(active, ", ")))
		case !isActive(status):
			return nil, refuse("broker group %s is being retired", name)
		}
	}
	switch {
	case len(sel.Names) > 0:
		return slices.Sorted(slices.Values(sel.Names)), nil
	case max(sel.Count, 1) > len(active):
		return nil, cmp.Or(s.err(), refuse("%d broker groups are needed, but %d are available: %s", max(sel.Count, 1), len(active), strings.Join(active, ", ")))
	case sel.Count == 0:
		return active, nil
	}
	cost := func(group string) int64 {
		if isWritable(s.status[group]) {
			return -1
		}
		return s.status[group].Load
	}
	slices.SortStableFunc(active, func(a, b string) int { return cmp.Compare(cost(a), cost(b)) })
	return slices.Sorted(slices.Values(active[:sel.Count])), nil
}

// versionRequest is a route request that asks for topicattr.LayoutVersionField.
type versionRequest struct{ protocol.RouteHeader }

func (h *versionRequest) AppendFields(dst protocol.Fields) protocol.Fields {
	return h.RouteHeader.AppendFields(dst).Set(topicattr.LayoutVersionField, "true")
}

// requirePublished returns an error unless every NameServer that answers has at least that version of a topic's
// placement.
func (c Cluster) requirePublished(ctx context.Context, topic string, version int64) error {
	silent := 0
	for _, addr := range c.Client.NameServers() {
		resp, err := c.Client.Invoke(ctx, addr, protocol.CodeGetRouteInfoByTopic, &versionRequest{protocol.RouteHeader{Topic: topic}}, nil)
		if err != nil {
			if silent++; errors.As(err, new(*client.ResponseError)) || silent == len(c.Client.NameServers()) {
				return fmt.Errorf("NameServer %s: %w", addr, err)
			}
			continue
		}
		text, known := resp.Ext.Get(topicattr.LayoutVersionField)
		if !known {
			return fmt.Errorf("NameServer %s does not run raftmq 0.6 or later, and would ignore the topic's layout", addr)
		}
		if has, _ := strconv.ParseInt(text, 10, 64); has < version {
			return fmt.Errorf("NameServer %s has old queues of a broker group, which may be unable to reach the catalog", addr)
		}
	}
	return nil
}
