package console

import (
	"context"
	"errors"
	"fmt"
	"math"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/console/internal/eventtext"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	letterformat "github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// DeadLetter is a message that a consumer group failed to process.
type DeadLetter struct {
	deadletter.Letter
	Position int64 `json:"position"` // in the log of the broker group
	Size     int   `json:"size"`     // bytes of the whole body
}

// DeadLetters is one page of a consumer group's dead letters.
type DeadLetters struct {
	Total   int64        `json:"total"`          // all that are retained, whatever the filter
	Letters []DeadLetter `json:"letters"`        // newest first, each with the beginning of its body
	Next    int64        `json:"next,omitempty"` // the parameter before= of the next page; absent on the last one
}

// selectionMax is the most dead letters that a request can select by their offsets.
const selectionMax = 1000

var errSelection = badParameter{"offsets", say("bad_selection", "select 1 to {most} dead letters by their offsets", "most", strconv.Itoa(selectionMax))}

func parseDeadLetterFilter(query url.Values) (deadletter.Filter, error) {
	filter := deadletter.Filter{Key: query.Get("key"), Topic: query.Get("topic")}
	for _, text := range splitList(query.Get("offsets")) {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || len(filter.Offsets) == selectionMax {
			return filter, errSelection
		}
		filter.Offsets = append(filter.Offsets, n)
	}
	return filter, nil
}

// deadLetterQueue reads the dead letters of the consumer group in a request's path from the local member. Brokers write
// all of them to queue 0.
type deadLetterQueue struct {
	ctx    context.Context // the context of the request
	member inspectable
	caller *caller
	filter deadletter.Filter
	name   client.Queue
	key    consumequeue.Key
	bounds offset.Range // empty if there are no dead letters
}

func (h *consumerHandler) openDeadLetters(r *http.Request) (q *deadLetterQueue, found bool, err error) {
	group, consumer := r.PathValue("group"), r.PathValue("consumer")
	q = &deadLetterQueue{
		ctx:    r.Context(),
		member: h.local.recovered(group),
		caller: callerOf(r),
		name:   client.Queue{Broker: group},
	}
	if q.filter, err = parseDeadLetterFilter(r.URL.Query()); err != nil {
		return nil, false, err
	}
	st := q.member.State()
	if t := st.Topic(message.DLQTopic(consumer)); t != nil {
		q.key = consumequeue.Key{Topic: t.ID}
		q.bounds = st.Range(q.key)
		return q, true, nil
	}
	return q, st.Group(consumer) != nil, nil
}

// read returns the dead letter at an offset, or nil if it does not pass the filter or retention has removed it.
func (q *deadLetterQueue) read(at offset.Queue) (*DeadLetter, error) {
	if len(q.filter.Offsets) > 0 && !slices.Contains(q.filter.Offsets, int64(at)) {
		return nil, nil
	}
	st := q.member.State()
	units, err := st.Blocking(q.ctx).Units(nil, q.key, at, 1)
	var m *message.Message
	if err == nil && len(units) > 0 {
		m, err = q.member.Inspector().Message(units[0].Position)
	}
	if err != nil && !errors.Is(err, commitlog.ErrNotFound) && at >= st.Range(q.key).Min {
		return nil, err
	}
	if m == nil || !q.caller.readsMessage(m) {
		return nil, nil
	}
	_ = client.Decompress(m) // a body with an unknown compression gets the encoding raw
	l := &DeadLetter{Letter: deadletter.View(q.name, m), Position: int64(m.PhysicalOffset), Size: len(m.Body)}
	l.Offset = int64(at)
	if !q.filter.Matches(&l.Letter) {
		return nil, nil
	}
	return l, nil
}

// getDeadLetters answers with one page. It reads at most scannedMax dead letters, so with a filter a page may be short
// although more follow.
func (h *consumerHandler) getDeadLetters() http.HandlerFunc {
	return serveQuery(h.router, errNoConsumer, func(_ *broker.Inspector, r *http.Request) (*DeadLetters, bool, error) {
		limit, err := parseNumber(r.URL.Query().Get("limit"), 50)
		if err != nil {
			return nil, false, badParameter{"limit", err}
		}
		before := int64(math.MaxInt64)
		if text := r.URL.Query().Get("before"); text != "" {
			if before, err = strconv.ParseInt(text, 10, 64); err != nil {
				return nil, false, badParameter{"before", errNoNumber(text)}
			}
		}

		q, found, err := h.openDeadLetters(r)
		if !found {
			return nil, false, err
		}

		page := &DeadLetters{Total: int64(q.bounds.Max - q.bounds.Min), Letters: []DeadLetter{}}
		end := min(q.bounds.Max, offset.Queue(before))
		for scanned := 0; end > q.bounds.Min && scanned < scannedMax && len(page.Letters) < max(1, min(limit, messagesMax)); scanned, end = scanned+1, end-1 {
			l, err := q.read(end - 1)
			if err != nil {
				return nil, false, err
			}
			if l != nil {
				l.Letter = excerpt(&l.Letter)
				page.Letters = append(page.Letters, *l)
			}
		}
		if end > q.bounds.Min {
			page.Next = int64(end)
		}
		return page, true, nil
	})
}

// exportDeadLetters streams the dead letters with their whole bodies, oldest first, as CSV or as one JSON object per
// line.
func (h *consumerHandler) exportDeadLetters(w http.ResponseWriter, r *http.Request) {
	if i, _ := h.router.inspector(w, r); i == nil {
		return
	}
	format := r.URL.Query().Get("format")
	q, found, err := h.openDeadLetters(r)
	if format != "csv" && format != "jsonl" {
		err = badParameter{"format", say("bad_format", "use csv or jsonl")}
	}
	switch {
	case err != nil:
		reply(w, statusOf(err), failure(err))
		return
	case !found:
		reply(w, http.StatusNotFound, failure(errNoConsumer))
		return
	}

	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment",
		map[string]string{"filename": "dead-letters-" + r.PathValue("consumer") + "." + format}))
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "application/x-ndjson")
	write := func(l *DeadLetter) error { return msgformat.NewEncoder(w).Encode(l) }
	if format == "csv" {
		w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		_ = letterformat.ConsoleTable.WriteHeader(w, true) // an error means that the client has gone
		write = func(l *DeadLetter) error { return letterformat.ConsoleTable.WriteRow(w, &l.Letter) }
	}

	for at := q.bounds.Min; at < q.bounds.Max; at++ {
		l, err := q.read(at)
		if l != nil {
			err = write(l)
		}
		if err != nil || r.Context().Err() != nil { // the context also ends when the node shuts down
			panic(http.ErrAbortHandler) // the download must fail, rather than look complete
		}
	}
}

// Resend is the body of POST /v1/groups/{group}/consumers/{consumer}/resend, which resends dead letters. Empty filter
// fields match every dead letter.
type Resend struct {
	To      string   `json:"to"`                // "group": only to this consumer group; "topic": to the original topic, for all its consumer groups
	Key     string   `json:"key,omitempty"`     // a message key or a unique id
	Topic   string   `json:"topic,omitempty"`   // the original topic
	Since   string   `json:"since,omitempty"`   // earliest time of dead-lettering, in RFC 3339 or milliseconds since 1970
	Offsets *[]int64 `json:"offsets,omitempty"` // a selection, by the offsets of the dead letters; a pointer keeps Resend comparable
	Again   bool     `json:"again,omitempty"`   // include dead letters that were resent before
	DryRun  bool     `json:"dry_run,omitempty"` // only say what would happen
	// In replaces Offsets in POST /v1/consumers/{consumer}/resend: the selected offsets by broker group, or null for all.
	In *map[string][]int64 `json:"in,omitempty"`
}

// Resent is the response to a Resend.
type Resent struct {
	Sent    int64               `json:"sent"`              // or, in a dry run, would be
	Before  int64               `json:"before"`            // skipped because they were resent before
	Letters []deadletter.Letter `json:"letters"`           // the first of those that were sent
	Missing []string            `json:"missing,omitempty"` // broker groups that are down, whose dead letters were left out
}

// resentShown is the maximum number of dead letters in a response.
const resentShown = 32

func (h *consumerHandler) resendDeadLetters(ctx context.Context, o *operator, i *broker.Inspector, r *http.Request, asked Resend) (*Resent, error) {
	group := r.PathValue("consumer")
	var selection []int64
	if asked.Offsets != nil {
		selection = *asked.Offsets
	}
	var in map[string][]int64
	inCluster := r.PathValue("group") == ""
	invalid := asked.Offsets != nil && (inCluster || len(selection) == 0 || len(selection) > selectionMax)
	if asked.In != nil {
		in = *asked.In
	}
	for name, offsets := range in {
		hasBadCount := (offsets != nil && len(offsets) == 0) || len(offsets) > selectionMax
		invalid = invalid || hasBadCount || !inCluster || !slices.Contains(h.topology.groups(), name)
	}
	since, err := parseTime(asked.Since)
	switch {
	case err != nil:
		return nil, badParameter{"since", err}
	case asked.To != "group" && asked.To != "topic":
		return nil, badParameter{"to", say("bad_target", "use group or topic")}
	case invalid: // an empty selection must not mean all
		return nil, errSelection
	case !inCluster && i.Consumer(group) == nil:
		return nil, badParameter{"consumer", errNoConsumer}
	}

	reader := deadletter.Reader{
		Client:  o.client,
		Group:   group,
		Filter:  deadletter.Filter{Key: asked.Key, Topic: asked.Topic, Since: since, Offsets: selection, In: in},
		Timeout: readTimeout,
	}
	again := deadletter.Resender{Reader: reader, ToTopic: asked.To == "topic", Again: asked.Again, Dry: asked.DryRun}
	if err := again.Check(ctx); err != nil {
		return nil, explainOrderly(err)
	}

	done := &Resent{Letters: []deadletter.Letter{}}
	if done.Missing, err = o.client.Admin().Unrouted(ctx, ""); err != nil {
		return nil, err
	}
	done.Missing = slices.DeleteFunc(done.Missing, func(name string) bool { _, selected := in[name]; return in != nil && !selected })

	err = again.Run(ctx, func(l *deadletter.Letter) error {
		if len(done.Letters) < resentShown {
			done.Letters = append(done.Letters, excerpt(l))
		}
		return nil
	})
	done.Sent, done.Before = again.Sent()
	switch {
	case asked.DryRun:
		o.changed = false
	case done.Sent > 0:
		o.changed = true
	default:
		o.changed = o.track(err) != nil && o.changed
	}

	if done.Sent > 0 && !asked.DryRun {
		h.local.auditMessages(r, i, o, eventtext.Resend, "Group:"+group, fmt.Sprintf("count=%d to=%s", done.Sent, asked.To))
		if err != nil {
			err = &causedSentence{partlySent(done.Sent, asked.Again, err), err}
		}
	}
	return done, explainOrderly(err)
}

// partlySent says how many letters were sent before one failed, and how to go on.
func partlySent(sent int64, again bool, err error) *Sentence {
	n, why := strconv.FormatInt(sent, 10), remarkOf(err)
	if again {
		return say("partly_sent_again", "{n} were sent, and repeating this would send them twice; select the others and resend only those: {why}", "n", n, "why", why)
	}
	return say("partly_sent", "{n} were sent; repeat this to send the rest, which skips those: {why}", "n", n, "why", why)
}

// explainOrderly adds advice to the error for an orderly consumer group, which cannot receive dead letters through its
// retry topic.
func explainOrderly(err error) error {
	if errors.Is(err, deadletter.ErrOrderly) {
		return badParameter{"to", &causedSentence{say("orderly", "{why}; send them to the topic", "why", err.Error()), err}}
	}
	return err
}

// excerpt is a letter with the beginning of its body.
func excerpt(l *deadletter.Letter) deadletter.Letter {
	short := *l
	short.SetRaw(nil) // otherwise a list of excerpts keeps all bodies in memory
	if short.Encoding == deadletter.EncodedText && len(short.Body) > excerptMax {
		short.Body = string(message.Beginning([]byte(short.Body), excerptMax))
	} else if short.Encoding != deadletter.EncodedText {
		short.Body = ""
	}
	short.Cut = short.Body != l.Body
	return short
}
