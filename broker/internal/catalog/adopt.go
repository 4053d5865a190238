package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/migration"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Feature serves the two requests of raftmq cluster adopt (admin.Adoption), and runs the leader task.
var Feature = rpc.Feature[*Catalog]{rpc.Factory(func(c **Catalog) *Catalog { return *c })}

// Rules implements rpc.Handler.
func (c *Catalog) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: admin.CodeCatalogInventory, Name: "CATALOG_INVENTORY", Class: protocol.Admin, Needs: rpc.OnCluster(access.Get), Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: c.onSession((*session).inventory)},
		{Code: admin.CodeCatalogAdopt, Name: "CATALOG_ADOPT", Class: protocol.Admin, Needs: rpc.OnCluster(access.Update), Follower: rpc.FollowerForwards, Handle: c.onSession((*session).adopt)},
	}
}

// onSession returns a handler that admits super users only, and answers with what serve returns, as JSON.
func (c *Catalog) onSession(serve func(*session, context.Context, *admin.AdoptRequest) (any, error)) func(*rpc.Request) error {
	return func(r *rpc.Request) error {
		if err := cmp.Or(r.RequireSuperUser("adopt a cluster"), c.checkLevel()); err != nil {
			return err
		}
		var req admin.AdoptRequest
		if err := json.Unmarshal(r.Body, &req); err != nil {
			return rpc.Refuse(rpc.ErrBadParameter, "request does not decode: %s", err)
		}
		c.mu.RLock()
		defer c.mu.RUnlock()
		c.goLocked(r, func(ctx context.Context, s *session) {
			result, err := serve(s, ctx, &req)
			if errors.Is(err, rpc.ErrUnavailable) {
				c.deps.Gate.Park(r, err)
				return
			} else if err != nil {
				r.Fail(rpc.Refuse(rpc.ErrSystem, "%s", err))
				return
			}
			body, _ := json.Marshal(result) // plain structs always encode
			r.Succeed(nil, body)
		})
		return nil
	}
}

func (c *Catalog) checkLevel() error {
	if c.deps.State.FeatureLevel() < state.LevelCatalog {
		return rpc.Refuse(rpc.ErrUnavailable, "the cluster catalog needs all members of broker group %s to be running release 0.5 or later", c.deps.Config.Name)
	}
	return nil
}

// inventory lists the cluster-wide records of this broker group, after what happens by itself has had its chance.
func (s *session) inventory(ctx context.Context, req *admin.AdoptRequest) (any, error) {
	if s.hasIdentity() && req.Skip == 0 {
		if err := s.sync(ctx); err != nil && s.server != nil {
			return nil, rpc.Refuse(rpc.ErrUnavailable, "%s", err)
		}
	}
	inv := migration.Inventory(ownRecords(s.deps.State, s.deps.Config), req.Skip, s.deps.Secret)
	inv.CatalogGroup, inv.Epoch, inv.Revision = s.deps.Group, s.position().Epoch, s.position().Revision
	if s.server != nil {
		inv.Epoch, inv.Revision = s.server.Epoch(), s.deps.State.Catalog().Position().Revision
	} else if s.isRenamed() || s.isDetached() {
		inv.Epoch = ""
	}
	return inv, nil
}

// adopt makes the catalog group found a catalog if it has no valid one, and permit the adoption of the others. Any other broker group hands in its records.
func (s *session) adopt(_ context.Context, req *admin.AdoptRequest) (any, error) {
	if s.server != nil {
		err := s.importTables(func() bool { return s.server.Epoch() == "" && !s.hasIdentity() }, s.server.Found)
		if err == nil {
			err = s.sync(s.ctx)
		}
		if err == nil {
			s.migration.Permit(req.Groups, req.Prefer)
		}
		return struct{}{}, err
	}
	if s.position().Epoch != "" && s.sync(s.ctx) == nil { // a repeated request
		return struct{}{}, nil
	}
	return struct{}{}, s.importTables(func() bool { return true }, func(records []*state.CatalogRecord) (string, error) {
		resp, err := s.request(s.ctx, &catalogserver.Request{Op: catalogserver.OpAdopt, Records: records})
		if err != nil {
			return "", err
		}
		return resp.Epoch, nil
	})
}

// foundFirst founds a catalog below feature level 13, unless this broker group has ever followed one.
func (s *session) foundFirst() error {
	if err := s.checkLevel(); err != nil {
		return err
	}
	if s.Joining() {
		return errors.New("the catalog group is starting")
	}
	return s.importTables(func() bool { return s.position().Epoch == "" && !s.hasIdentity() }, s.server.Found)
}

// importTables passes the broker group's records to store, if needed says so, and makes it follow the catalog of the epoch that store returns. Admin changes
// wait meanwhile, so each is either among the records or goes through the catalog. If it is interrupted before the copy exists, the broker group stays as it
// was, and the import can be repeated.
func (s *session) importTables(needed func() bool, store func([]*state.CatalogRecord) (epoch string, err error)) error {
	if err := s.takeTurn(s.ctx); err != nil {
		return err
	}
	defer s.endTurn()
	if !needed() {
		return nil
	}
	epoch, err := store(ownRecords(s.deps.State, s.deps.Config))
	if err == nil {
		err = s.startCopy(epoch)
	}
	if err != nil {
		return err
	}
	return s.catchUp(s.ctx)
}
