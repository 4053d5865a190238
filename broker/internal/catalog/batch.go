package catalog

import (
	"context"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
)

// batchesMax is how many requests with topic updates a broker group has under way.
const batchesMax = 4

// errUnanswered is the outcome of an update whose batch has ended without an answer.
var errUnanswered = &catalogserver.Error{Failure: catalogserver.Unavailable, Remark: "the request to the catalog has failed"}

// batcher sends topic updates that have to wait in one request. The catalog commits its requests one at a time, so
// hundreds of concurrent ones would outlast their deadlines.
type batcher struct {
	request func(context.Context, *catalogserver.Request) (*catalogserver.Response, error)
	slots   chan struct{} // holds a token for each batch under way

	mu      sync.Mutex
	waiting []*topicUpdate
}

// topicUpdate is a request that waits for a batch.
type topicUpdate struct {
	req  *catalogserver.Request
	done chan struct{} // closed once its batch has set the fields below

	resp *catalogserver.Response
	err  error
}

// isTopicUpdate reports whether a request does nothing but create or change one topic.
func isTopicUpdate(req *catalogserver.Request) bool {
	if req.Op != catalogserver.OpChange || len(req.Records) != 1 || req.DeleteTopic != "" || req.DeleteSubscriptions != "" {
		return false
	}
	return req.Records[0].Kind == catalogserver.KindTopic && req.Records[0].Value != ""
}

// send returns the catalog's answer to a request of any kind.
func (b *batcher) send(ctx context.Context, req *catalogserver.Request) (*catalogserver.Response, error) {
	if !isTopicUpdate(req) {
		return b.request(ctx, req)
	}

	u := &topicUpdate{req: req, done: make(chan struct{}), err: errUnanswered}
	b.mu.Lock()
	b.waiting = append(b.waiting, u)
	b.mu.Unlock()

	select {
	case b.slots <- struct{}{}:
		b.sendBatch(ctx, u)
	case <-u.done:
	case <-ctx.Done():
		if b.withdraw(u) {
			return nil, &catalogserver.Error{Failure: catalogserver.Unavailable, Remark: "the catalog did not answer earlier changes in time"}
		}
	}

	<-u.done
	return u.resp, u.err
}

// sendBatch sends an update with others that wait, unless a batch has it already. It frees the caller's slot.
func (b *batcher) sendBatch(ctx context.Context, first *topicUpdate) {
	defer func() { <-b.slots }()
	if !b.withdraw(first) {
		return
	}

	batch := b.fill(first)
	defer func() { // also after a panic, which the server survives
		for _, u := range batch {
			close(u.done)
		}
	}()
	b.write(ctx, batch)
}

// write gives each update its outcome. The catalog refuses a request as a whole, so a refused batch is sent in halves.
func (b *batcher) write(ctx context.Context, batch []*topicUpdate) {
	req := *batch[0].req
	req.Records = nil
	for _, u := range batch {
		req.Records = append(req.Records, u.req.Records[0])
		req.Revision = max(req.Revision, u.req.Revision) // the catalog must have all that an update was derived from
	}

	resp, err := b.request(ctx, &req)
	failure := catalogserver.FailureOf(err)
	if isRefused := failure == catalogserver.Invalid || failure == catalogserver.Conflict; isRefused && len(batch) > 1 {
		b.write(ctx, batch[:len(batch)/2])
		b.write(ctx, batch[len(batch)/2:])
		return
	}
	for _, u := range batch {
		u.resp, u.err = resp, err
	}
}

// withdraw ends the wait of an update. It returns false if a batch has taken it.
func (b *batcher) withdraw(u *topicUpdate) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiting, u)
	if i >= 0 {
		b.waiting = slices.Delete(b.waiting, i, i+1)
	}
	return i >= 0
}

// fill returns a batch that begins with first. It has each topic once, because the catalog checks an update against
// what it has stored.
func (b *batcher) fill(first *topicUpdate) []*topicUpdate {
	batch := []*topicUpdate{first}
	topics := map[state.CatalogKey]bool{first.req.Records[0].CatalogKey: true}

	b.mu.Lock()
	defer b.mu.Unlock()
	var rest []*topicUpdate
	for _, u := range b.waiting {
		topic := u.req.Records[0].CatalogKey
		if topics[topic] || u.req.Epoch != first.req.Epoch {
			rest = append(rest, u)
			continue
		}
		topics[topic] = true
		batch = append(batch, u)
	}
	b.waiting = rest
	return batch
}
