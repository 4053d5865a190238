package schedule

import (
	"cmp"
	"encoding/base64"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Recalling a scheduled message: 370 RECALL_MESSAGE.
//
// Source: RecallMessageProcessor. The producer gets the recall handle in the response to its send. RocketMQ stores a
// second message that cancels the first. Here the pending message is ended directly.

// recaller serves RECALL_MESSAGE.
type recaller struct {
	ingest.Pending
	brokerName string // the broker name
}

func newRecaller(d *Deps) *recaller {
	return &recaller{Pending: d.Scheduled, brokerName: d.Config.Name}
}

func (h *recaller) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeRecallMessage, Class: protocol.Produce, Needs: rpc.OnTopic(access.Pub), Follower: rpc.FollowerForwards,
			ReadsDisk: true, SearchesArchive: true, SearchesKeys: true, Handle: h.recall,
			Note: "Always enabled. Returns 604 if the message was already delivered"},
	}
}

func (h *recaller) recall(r *rpc.Request) error {
	var header protocol.RecallMessageHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	text, err := base64.URLEncoding.DecodeString(header.Handle)
	parts := strings.Split(string(text), " ")
	if err != nil || len(parts) != 5 || parts[0] != "v1" {
		return rpc.Refuse(rpc.ErrIllegal, "recall failed, handle %q is not one that a send returned", rpc.Truncate(header.Handle))
	}
	if parts[1] != header.Topic || parts[2] != h.brokerName {
		return rpc.Refuse(rpc.ErrIllegal, "recall failed, the handle is for topic %s of broker %s", rpc.Truncate(parts[1]), rpc.Truncate(parts[2]))
	}
	unique := parts[4]
	if _, ok := h.Queue(); !ok {
		return rpc.Refuse(rpc.ErrIllegal, "recall failed, there are no scheduled messages")
	}
	due, _ := strconv.ParseInt(parts[3], 10, 64) // a value that is not a number matches no message
	ends, err := h.find(header.Topic, unique, due, r.Client.Addr().Unmap())
	if err != nil {
		return err
	}
	if len(ends) == 0 {
		return rpc.Refuse(rpc.ErrIllegal, "recall failed, message %s is not scheduled: it was delivered, recalled, or is not known yet", rpc.Truncate(unique))
	}
	return h.EndFor(h.ChargedTo(r), ends, &ingest.CancelResponder{EndResponder: ingest.EndResponder{Request: r, Gate: h.Gate},
		Succeed: func() { r.Succeed(protocol.Fields{{Key: "msgId", Value: unique}}, nil) }})
}

// find returns the arguments for End that cancel the pending messages that a handle names: all with its topic, message
// id and delivery time. The time is the message's TIMER_OUT_MS. Earlier releases wrote the tags code of its unit into
// the handle instead, which may be some milliseconds later.
//
// Clients in different containers can generate the same message id. So if the recalling host has sent such a message
// itself, those of other hosts stay.
func (h *recaller) find(topic, unique string, due int64, host netip.Addr) ([]ingest.Replacement, error) {
	all, err := h.ScheduledCopies(topic, unique, due)
	if slices.ContainsFunc(all, func(c ingest.ScheduledCopy) bool { return c.Sender != host }) {
		all, err = h.ScheduledCopiesWithEnded(topic, unique, due) // a repeated recall must find the copy that it has ended
	}
	matches := func(c ingest.ScheduledCopy) bool { return c.Due == due }
	if k, _ := h.Queue(); !slices.ContainsFunc(all, matches) {
		matches = func(c ingest.ScheduledCopy) bool {
			units, readErr := h.State.Units(nil, k, c.Offset, 1)
			err = cmp.Or(err, readErr)
			return len(units) == 1 && units[0].TagsCode == due
		}
	}
	if slices.ContainsFunc(all, func(c ingest.ScheduledCopy) bool { return c.Sender == host && matches(c) }) {
		all = slices.DeleteFunc(all, func(c ingest.ScheduledCopy) bool { return c.Sender != host })
	}
	if ends, _ := h.Cancellations(all, matches); len(ends) > 0 {
		return ends, nil
	}
	return nil, err
}
