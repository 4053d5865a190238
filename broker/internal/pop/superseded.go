package pop

import (
	"slices"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/broadcast"
	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// seriesMax bounds the series whose latest pop is remembered.
const seriesMax = 1 << 16

// seriesIndex has parked pops by their protocol.FieldSeries. A proxy that stops ends all its pops, and a search for
// each would take quadratic time. The zero value is ready.
type seriesIndex map[string][]*request

func (index *seriesIndex) add(req *request) {
	if req.series == "" {
		return
	}
	if *index == nil {
		*index = seriesIndex{}
	}
	(*index)[req.series] = append((*index)[req.series], req)
}

func (index *seriesIndex) remove(req *request) {
	others := slices.DeleteFunc((*index)[req.series], func(other *request) bool { return other == req })
	if len(others) == 0 {
		delete(*index, req.series)
	} else {
		(*index)[req.series] = others
	}
}

// supersede serves the numbers of a POLLING_INFO, with which a proxy ends a pop. The parked pops of its series are
// answered at once, whatever their sequence.
func (h *handler) supersede(r *rpc.Request, g *state.Group, t *state.Topic) error {
	if !lease.IsNumbered(r.Ext) {
		return nil
	}
	if _, err := h.latest.Note(g.Name, t.Name, r.Ext); err != nil {
		return err
	}
	reader, err := broadcast.Reader(r, g)
	if err != nil {
		return nil // a sender that cannot pop has no parked pop
	}
	wq := h.polls.findWaitQueue(groupTopic{reader, t.Name})
	if wq == nil {
		return nil
	}
	series, _ := r.Ext.Get(protocol.FieldSeries)
	wq.expireSeries(series)
	return nil
}

// pollingInfoNeeds requires the right to consume of a POLLING_INFO that supersedes pops.
func pollingInfoNeeds(r *rpc.Request, need rpc.Require) {
	may := access.Get | access.Sub
	if lease.IsNumbered(r.Ext) {
		may = access.Sub
	}
	rpc.OnTopicAndGroup(may)(r, need)
}
