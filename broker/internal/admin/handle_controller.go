package admin

import (
	"context"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Requests to RocketMQ's Controller: 1005 CONTROLLER_GET_METADATA_INFO, 1006 CONTROLLER_GET_SYNC_STATE_DATA, 1002
// CONTROLLER_ELECT_MASTER.
//
// Source: ControllerRequestProcessor, ReplicasInfoManager. A broker group elects its own leader, so tools can use any
// of its members as its Controller. The broker ids are those of the route: 0 is the leader.

// electTimeout bounds a leadership transfer. Tools wait for 3 s.
const electTimeout = 2500 * time.Millisecond

// controller serves the Controller requests on the leader.
type controller struct {
	config   *settings.Config
	live     func() *settings.Config // has the members that were added since the start
	roles    *replica.Roles
	status   func() raftlog.Status
	transfer func(ctx context.Context, member, by string) error
}

func newController(d *Deps) *controller {
	return &controller{
		config:   d.Config,
		live:     d.Settings.Config,
		roles:    d.Roles,
		status:   d.Node.Status,
		transfer: d.TransferLeadership,
	}
}

func (c *controller) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeControllerGetMetadataInfo, Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, Handle: c.metadata, Note: "Each member acts as the Controller of its broker group"},
		{Code: protocol.CodeControllerGetSyncStateData, Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, Handle: c.replicas, Note: "Covers only the member's own broker group"},
		{Code: protocol.CodeControllerElectMaster, Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, ReadsDisk: true, Handle: c.elect,
			Note: "Transfers leadership to the member with this broker id in the route"},
	}
}

// address returns the address that a member advertises to clients.
func (c *controller) address(id raftlog.ServerID) string { return c.live().Advertised[id.Name()] }

func (c *controller) metadata(r *rpc.Request) error {
	s := c.status()
	var peers []string
	for _, m := range s.Members {
		peers = append(peers, m.ID.Name()+":"+c.address(m.ID))
	}
	h := protocol.ControllerResponseHeader{
		Group:         c.config.Name,
		LeaderID:      s.Self.Name(),
		LeaderAddress: c.config.Advertise,
		Leads:         true,
		Peers:         strings.Join(peers, ";"),
	}
	r.Succeed(h.AppendFields(nil), nil)
	return nil
}

func (c *controller) replicas(r *rpc.Request) error {
	var asked protocol.BrokerNames
	if err := asked.Decode(r.Body); err != nil {
		return rpc.Refuse(rpc.ErrSystem, "request does not decode: %s", err)
	}
	body := protocol.BrokerReplicas{ReplicasInfoTable: map[string]protocol.Replicas{}}
	for _, name := range asked {
		if name == c.config.Name {
			body.ReplicasInfoTable[name] = c.syncState()
		}
	}
	return r.SucceedWith(body)
}

func (c *controller) syncState() protocol.Replicas {
	s, now := c.status(), time.Now()
	all := protocol.Replicas{
		MasterAddress:     c.config.Advertise,
		MasterEpoch:       epochOf(s.Term),
		SyncStateSetEpoch: epochOf(s.Term),
	}
	for _, m := range s.Members {
		one := protocol.Replica{
			BrokerName:    c.config.Name,
			BrokerID:      replica.BrokerID(s.Members, s.Self, m.ID),
			BrokerAddress: c.address(m.ID),
			Alive:         m.ID == s.Self || now.Sub(m.LastContact) <= replica.FollowerContactMax,
		}
		if replica.InSync(&s, &m, now) {
			all.InSyncReplicas = append(all.InSyncReplicas, one)
		} else {
			all.NotInSyncReplicas = append(all.NotInSyncReplicas, one)
		}
	}
	return all
}

func (c *controller) elect(r *rpc.Request) error {
	var q protocol.ElectMasterHeader
	if err := q.Decode(r.Ext); err != nil {
		return err
	}
	if q.ClusterName != c.config.Cluster || q.BrokerName != c.config.Name {
		return rpc.Refuse(rpc.ErrBadParameter, "this is broker %s of cluster %s, not %s of %s",
			c.config.Name, c.config.Cluster, rpc.Truncate(q.BrokerName), rpc.Truncate(q.ClusterName))
	}

	s := c.status()
	var to raftlog.ServerID
	for _, m := range s.Members {
		if replica.BrokerID(s.Members, s.Self, m.ID) == q.BrokerID {
			to = m.ID
		}
	}
	if to == "" {
		return rpc.Refuse(rpc.ErrBadParameter, "broker %s has no member with id %d; it has 0 to %d", c.config.Name, q.BrokerID, len(s.Members)-1)
	}

	ctx, cancel := context.WithTimeout(context.Background(), electTimeout)
	defer cancel()
	if err := c.transfer(ctx, string(to), r.Actor()); err != nil {
		return rpc.Refuse(rpc.ErrSystem, "leadership was not handed to %s: %v", to.Name(), err)
	}
	term, ok := c.awaitLeader(ctx, to)
	if !ok {
		return rpc.Refuse(rpc.ErrSystem, "%s did not take leadership over in time", to.Name())
	}

	group := protocol.ElectedGroup{BrokerName: c.config.Name, Cluster: c.config.Cluster, BrokerAddrs: map[int64]string{}}
	for _, m := range s.Members {
		group.BrokerAddrs[replica.BrokerID(s.Members, to, m.ID)] = c.address(m.ID)
	}
	h := protocol.ElectMasterResponseHeader{MasterAddress: c.address(to), MasterEpoch: term, SyncStateSetEpoch: term}
	r.Succeed(h.AppendFields(nil), group.Encode())
	return nil
}

// awaitLeader waits until this member knows the given one as leader, and returns its term. ok is false if ctx ends
// first.
func (c *controller) awaitLeader(ctx context.Context, leader raftlog.ServerID) (term int32, ok bool) {
	for {
		role, changed := c.roles.Watch()
		if role.Leader == leader {
			return epochOf(role.Term), true
		}
		select {
		case <-ctx.Done():
			return 0, false
		case <-changed:
		}
	}
}
