package ingest

import (
	"errors"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// Cost returns what r adds to the log. A pending message pays in advance for the copies that release it, because a
// release can neither wait nor be refused.
func (r *Record) Cost() rpc.Cost {
	c := rpc.Cost{Messages: r.Count(), Bytes: r.Size()}
	var hashes [msginfo.KeyHashesMax]uint32
	for i := range r.Batch { // Size allows for the most key hashes, of 4 bytes each
		c.Bytes -= 4 * (len(hashes) - len(msginfo.AppendKeyHashes(hashes[:0], r.Msg.Topic, r.Batch[i].Properties)))
	}
	c.Bytes *= r.timesStored()
	return c
}

func (r *Record) timesStored() int {
	if r.Topic == nil || !msginfo.IsStagingTopic(r.Topic.Name) {
		return 1
	}
	if r.Topic.Name == message.HalfTopic {
		if sent := ScanProperties(r.Msg.Properties); sent.Delayed() || sent.Scheduled {
			return 3
		}
	}
	return 2
}

// PutCopyFor is [Writer.PutCopies] for one copy that a client causes.
func (w *Writer) PutCopyFor(payer rpc.Payer, r Record, done raftlog.Completion) error {
	return payer.Pay(r.Cost(), func() error { return w.PutCopies([]Record{r}, done) })
}

// PutSentBack stores the copy of a message that a consumer has sent back. r.Msg.PhysicalOffset is that of the original.
//
// The consumer cannot commit its offset past the original until then, so a refusal could keep a full disk full. The
// copy may therefore use the reserve. Since a client can repeat it, it must leave the room that pending messages need.
func (w *Writer) PutSentBack(payer rpc.Payer, r Record, done raftlog.Completion) error {
	return payer.Pay(r.Cost(), func() error { return w.PutReturned(r, done) })
}

// PutReturned is [Writer.PutSentBack] for a message that is paid for. Without a physical offset it counts as in the
// front.
func (w *Writer) PutReturned(r Record, done raftlog.Completion) error {
	err := w.Put([]Record{r}, done)
	if !errors.Is(err, raftlog.ErrDiskFull) {
		return err
	}
	switch refusal := w.Headroom.admitCopies(r.Msg.PhysicalOffset, r.Size()+w.Headroom.keptForPending()); {
	case refusal == nil:
		return w.PutCopies([]Record{r}, done)
	case rpc.IsProvisional(refusal):
		return rpc.Provisional(err)
	}
	return err
}

// keptForPending returns the bytes that the pending messages in the fronts on this disk need, with a margin.
func (h *Headroom) keptForPending() int {
	margin := h.space().ReserveBytes / 4
	h.mu.Lock()
	defer h.mu.Unlock()
	return int(h.check.Front.PendingBytes + h.check.PromisedBytes + margin)
}

// endBytes is about the size of the command that ends one pending message.
const endBytes = 48

// EndFor is [Pending.End] on behalf of a client that has not paid for it in advance.
func (p *Pending) EndFor(payer rpc.Payer, all []Replacement, done raftlog.Completion) error {
	var total rpc.Cost
	for i := range all {
		total.Messages, total.Bytes = total.Messages+all[i].Count(), total.Bytes+all[i].Size()+endBytes
	}
	return payer.Pay(total, func() error { return p.End(all, done) })
}
