package legacy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Deps holds what the requests of raftmq cluster adopt need from the member.
type Deps struct {
	rpc.Replicated
	Group string
	// InTerm serves r on a goroutine of the leader's term, or parks it if there is none.
	InTerm func(r *rpc.Request, serve func(context.Context, *Term))
}

// Feature serves the two requests of raftmq cluster adopt (admin.Adoption).
var Feature = rpc.Feature[Deps]{rpc.Factory(func(d *Deps) *handler { return &handler{d} })}

type handler struct{ *Deps }

// Rules implements rpc.Handler.
func (h *handler) Rules() []rpc.Rule {
	return []rpc.Rule{
		{
			Code: admin.CodeCatalogInventory, Name: "CATALOG_INVENTORY", Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.answer((*Term).inventory),
		},
		{
			Code: admin.CodeCatalogAdopt, Name: "CATALOG_ADOPT", Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, Handle: h.answer((*Term).adopt),
		},
	}
}

// answer returns a handler that admits super users only, and answers with what serve returns, as JSON.
func (h *handler) answer(serve func(*Term, context.Context, *admin.AdoptRequest) (any, error)) func(*rpc.Request) error {
	return func(r *rpc.Request) error {
		if err := cmp.Or(r.RequireSuperUser("adopt a cluster"), checkLevel(h.State, h.Group)); err != nil {
			return err
		}
		var req admin.AdoptRequest
		if err := json.Unmarshal(r.Body, &req); err != nil {
			return rpc.Refuse(rpc.ErrBadParameter, "request does not decode: %s", err)
		}
		h.InTerm(r, func(ctx context.Context, t *Term) {
			result, err := serve(t, ctx, &req)
			if errors.Is(err, rpc.ErrUnavailable) {
				h.Gate.Park(r, err)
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

// inventory lists the cluster-wide records of this broker group, after what happens by itself has had its chance.
func (t *Term) inventory(ctx context.Context, req *admin.AdoptRequest) (any, error) {
	if t.isUpgraded() && req.Skip == 0 {
		if err := t.Sync(ctx); err != nil && t.Server != nil {
			return nil, rpc.Refuse(rpc.ErrUnavailable, "%s", err)
		}
	}
	inv, p := inventoryOf(t.Tables(), req.Skip, t.Secret), t.State.CatalogCopy().Position()
	inv.CatalogGroup = t.CatalogGroup
	inv.Epoch = p.Epoch
	inv.Revision = p.Revision
	if t.Server != nil {
		inv.Epoch, inv.Revision = t.Server.Epoch(), t.State.Catalog().Position().Revision
	} else if t.IsForeign() {
		inv.Epoch = ""
	}
	return inv, nil
}

// adopt makes the catalog group found a catalog if it has no valid one, and permit the adoption of the others. Any
// other broker group hands in its records.
func (t *Term) adopt(_ context.Context, req *admin.AdoptRequest) (any, error) {
	if t.Server != nil {
		err := t.importTables(func() bool { return t.Server.Epoch() == "" && !t.isUpgraded() }, t.Server.Found)
		if err == nil {
			err = t.Sync(t.Ctx)
		}
		if err == nil {
			t.permit(req.Groups, req.Prefer)
		}
		return struct{}{}, err
	}
	if !t.IsStandalone() && t.Sync(t.Ctx) == nil { // a repeated request
		return struct{}{}, nil
	}
	return struct{}{}, t.importTables(func() bool { return true }, func(records []*state.CatalogRecord) (string, error) {
		resp, err := t.Request(t.Ctx, &catalogserver.Request{Op: catalogserver.OpAdopt, Records: records})
		if err != nil {
			return "", err
		}
		return resp.Epoch, nil
	})
}
