package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/console/internal/history"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// topicHandler serves topics.
type topicHandler struct {
	router    *router
	recorders recorders
}

func (h *topicHandler) getTopics(w http.ResponseWriter, r *http.Request) {
	m, ok := h.router.member(w, r)
	if !ok {
		return
	}
	if m.State() == nil {
		reply(w, http.StatusServiceUnavailable, failure(errRecovering))
		return
	}
	reply(w, http.StatusOK, listTopics(m, h.recorders.of(r).Latest(), callerOf(r), true))
}

// listTopics returns the topics of a recovered member that the caller may see.
func listTopics(m Member, latest *history.Snapshot, c *caller, withSystem bool) []Topic {
	st := m.State()
	of := m.Status()
	seesConsumers := c.seesCluster()
	topics, _ := st.Topics()
	out := make([]Topic, 0, len(topics))
	for _, t := range topics {
		if !withSystem && isSystemTopic(t.Name, of) {
			continue
		}
		v := viewTopic(st, t, of)
		if !v.System { // system topics are not sampled
			current := latest.Topic(t.Name)
			v.RateIn = roundRate(current.In)
			if seesConsumers {
				v.RateOut = roundRate(current.Out)
			}
		}
		out = append(out, v)
	}
	return c.visibleTopics(out)
}

// roundRate rounds messages per second to hundredths.
func roundRate(rate float32) float32 { return float32(math.Round(float64(rate)*100) / 100) }

func viewTopic(st *state.State, t *state.Topic, of broker.Status) Topic {
	v := Topic{
		Name:        t.Name,
		ReadQueues:  t.ReadQueues,
		WriteQueues: t.WriteQueues,
		Perm:        permString(t.Perm),
		Type:        t.Attributes[topicattr.AttributeType],
		System:      isSystemTopic(t.Name, of),
	}
	v.StaticQueues = topicattr.MappingOf(t.Attributes).Queues
	if topicattr.IsReserveTimeInactive(t.Attributes) {
		v.InactiveReserveTime = t.Attributes[protocol.AttributeReserveTime]
	}
	for q := range max(t.ReadQueues, t.WriteQueues) {
		k := consumequeue.Key{Topic: t.ID, Queue: q}
		r := st.Range(k)
		v.Messages += int64(r.Max - r.Min)
		v.Stored += int64(r.Max - st.Origin(k))
	}
	return v
}

// isSystemTopic reports whether a topic is one that the members of a broker group make for themselves.
func isSystemTopic(name string, of broker.Status) bool {
	return broker.IsSystemTopic(name, of.Cluster, of.Name)
}

func permString(perm int32) string {
	var out strings.Builder
	for _, bit := range []struct {
		mask int32
		name string
	}{{4, "r"}, {2, "w"}, {1, "x"}} {
		if perm&bit.mask != 0 {
			out.WriteString(bit.name)
		}
	}
	return out.String()
}

func (h *topicHandler) getTopic() http.HandlerFunc {
	return serveQuery(h.router, errNoTopic, func(i *broker.Inspector, r *http.Request) (*broker.Topic, bool, error) {
		t := callerOf(r).visibleTopic(i.Topic(r.PathValue("topic")))
		return t, t != nil, nil
	})
}

// TopicChange is the body of PUT /v1/groups/{group}/topics/{topic}, which makes a topic or changes it.
type TopicChange struct {
	Queues int32  `json:"queues"`         // 0 leaves it as it is, if another field is set
	Perm   int32  `json:"perm"`           // 6 read and write, 4 read, 2 write; 0 leaves it as it is
	Type   string `json:"type,omitempty"` // NORMAL, FIFO, DELAY, TRANSACTION, MIXED, PRIORITY or LITE; only for a new topic
	// Retention is a duration such as "90m" or "30d", or "default" for that of the broker group. Empty leaves it as it is.
	Retention string `json:"retention,omitempty"`
	// Compacted keeps the last message of each key beyond retention; only for a new topic.
	Compacted bool `json:"compacted,omitempty"`
	// LiteExpiration is the time without a message after which a lite topic is removed, such as "90m", or "never". Empty
	// leaves it as it is.
	LiteExpiration string `json:"lite_expiration,omitempty"`
	// Settings changes any setting, such as dedup_window. Those that it lacks stay as they are.
	Settings *Settings `json:"settings,omitempty"`
}

const defaultRetention = "default"

// parse validates the body of a request.
func (t TopicChange) parse(name string) (client.TopicChange, error) {
	c := client.TopicChange{Name: name}
	if t.Queues < 0 || t == (TopicChange{}) {
		return c, badParameter{"queues", say("no_queues", "a topic needs at least one queue")}
	}
	fields := map[string]string{"type": t.Type, "retention": t.Retention, "lite_expiration": t.LiteExpiration}
	maps.DeleteFunc(fields, func(_, text string) bool { return text == "" })
	if t.Compacted {
		fields["compacted"] = "true"
	}
	attributes, err := parseSettings(topicattr.OfTopics, t.Settings, fields)
	if err != nil {
		return c, err
	}
	c.ReadQueues = unlessZero(t.Queues)
	c.WriteQueues = unlessZero(t.Queues)
	c.Perm = unlessZero(t.Perm)
	c.Attributes = attributes.String()
	c.KeepDraining = true // forms send the number of write queues even if the user has not touched it
	return c, nil
}

func unlessZero[T comparable](value T) *T {
	if value == *new(T) {
		return nil
	}
	return &value
}

func putTopic(r *http.Request, t TopicChange) (change, error) {
	wanted, err := t.parse(r.PathValue("topic"))
	return func(ctx context.Context, in targets) admin.Results {
		var where placement.Where
		if !in.whole {
			where.Brokers = in.Names()
		}
		changed, results := placement.PutThrough(ctx, in.Leaders, wanted, where)
		for _, c := range changed {
			awaitApplied(ctx, in.inspector(c.Addr), func(i *broker.Inspector) bool {
				seen := i.Topic(wanted.Name)
				return seen != nil && seen.WriteQueues == c.Is.WriteQueueNums && seen.Perm == c.Is.Perm &&
					maps.Equal(seen.Settings, topicattr.OfTopics.Texts(c.Is.Attributes))
			})
		}
		for i, result := range results {
			if errors.Is(result.Err, client.ErrUnread) {
				const format = "%w; to hide them all the same: raftmq topic create %s --hide-unread"
				results[i].Err = badParameter{"queues", fmt.Errorf(format, result.Err, shell.Quote(wanted.Name))}
			} else if placement.IsRefusal(result.Err) {
				results[i].Err = badParameter{"topic", result.Err}
			}
		}
		return results
	}, err
}

// readTopic returns the topic of the path after it was created or updated.
func readTopic(i *broker.Inspector, r *http.Request) (*broker.Topic, error) {
	if t := i.Topic(r.PathValue("topic")); t != nil {
		return callerOf(r).visibleTopic(t), nil
	}
	return nil, say("topic_late", "the topic was created, but this node has not applied that yet; reload in a moment")
}

// deleteTopic leaves it to the broker to refuse system topics. The broker also removes the topic from the routes.
func deleteTopic(r *http.Request, _ struct{}) (change, error) {
	name := r.PathValue("topic")
	return func(ctx context.Context, in targets) admin.Results {
		reach := admin.Reach(in.whole && !strings.HasPrefix(name, "%LMQ%")) // light queues are not in the catalog
		results := in.Change(ctx, admin.DeleteTopic(name, reach))
		for _, group := range results.Names(admin.Done) {
			awaitApplied(ctx, in.inspector(group), func(i *broker.Inspector) bool { return i.Topic(name) == nil })
		}
		return results
	}, nil
}

// newRetention is the body of POST /v1/groups/{group}/topics/{topic}/loss.
type newRetention struct {
	Retention string `json:"retention"` // as in TopicChange
}

// parseRetention returns 0 for the retention of the broker group.
func parseRetention(text string) (time.Duration, error) {
	retention, err := topicattr.ParseRetention(text)
	if err != nil && text != defaultRetention {
		return 0, errBadRetention
	}
	return retention, nil
}

func findExpiryLoss(ctx context.Context, o *operator, _ *broker.Inspector, r *http.Request, body newRetention) (broker.LossReport, error) {
	retention, err := parseRetention(body.Retention)
	if err != nil {
		return broker.LossReport{}, err
	}
	report, err := admin.CheckLoss(ctx, o.leader(), loss.Query{
		Scope:     loss.Age,
		Topic:     r.PathValue("topic"),
		Retention: retention,
	})
	if !callerOf(r).seesCluster() { // the items name other users' consumer groups
		report.Items, report.More = nil, 0
	}
	return report, err
}
