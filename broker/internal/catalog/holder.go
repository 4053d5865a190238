package catalog

import (
	"context"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
)

func (c *Catalog) answerNode(req *catalogserver.Request) *catalogserver.Response {
	body, err := c.OnNodeReport(req.Body)
	if err != nil {
		return &catalogserver.Response{Failure: catalogserver.FailureOf(err), Remark: err.Error()}
	}
	return &catalogserver.Response{Body: body}
}

// Epoch returns the epoch of the catalog that this broker group holds, or "" if it holds no valid one.
func (c *Catalog) Epoch() string {
	if p := c.deps.State.Catalog().Position(); p.Lineage == c.deps.Node.Lineage() && p.Epoch == c.position().Epoch {
		return p.Epoch
	}
	return ""
}

// serving returns the session of the leader term that ends with term, if it serves the catalog.
func (c *Catalog) serving(term context.Context) (*session, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.session == nil || c.session.server == nil || term.Err() != nil {
		return nil, &catalogserver.Error{
			Failure: catalogserver.NotLeader,
			Remark:  "the leader of the catalog group has changed",
		}
	}
	return c.session, nil
}

// Put writes a record to the catalog of an epoch, and waits until it is applied. Only a leader task may call it, with
// its context.
func (c *Catalog) Put(term context.Context, epoch string, rec *state.CatalogRecord) error {
	s, err := c.serving(term)
	if err == nil {
		_, err = s.request(term, &catalogserver.Request{
			Op:      catalogserver.OpChange,
			Epoch:   epoch,
			Records: []*state.CatalogRecord{rec},
		})
	}
	return err
}
