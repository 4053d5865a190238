package registrar

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// jsonTopicsMax is the largest number of topics that is sent as JSON to a NameServer that may be RocketMQ's. More would
// not fit into its 16 MiB frames. JSON is preferred there because RocketMQ's compressed form lacks the unit mode flags.
const jsonTopicsMax = 30_000

// nameServer is what this member knows of one NameServer. It is owned by the goroutine that registers there.
type nameServer struct {
	addr        string
	registered  time.Time // time of the last registration; zero if one is due
	term        uint64    // the term in which the next three fields were queried, 0 if never; another leader may change the table
	incremental bool      // it is raftmq's NameServer, which accepts changes instead of the whole table
	knowsNodes  bool      // it distinguishes members that share one address
	table       string    // the VersionLabel of the broker group's topic table that it has; "" if none
	withdrawn   bool      // this withdrawn member has unregistered there
	lastContact time.Time // when a request from this member may last have reached it

	claim  identity.Claim // the claim of the last registration
	roster roster         // the same

	groupCount int // its last protocol.RegisterGroupCountField

	kvGroup   string // the namesrvkv.GroupField of the last registration
	servesKV  bool   // it wants the key-value configuration from this broker group
	hasKV     bool   // it was sent the key-value configuration in this term
	kvVersion uint64 // the version of the access table at that time
}

// roster is the list of the cluster's broker groups, separated by commas.
type roster struct {
	serving, creating, planned string
	size                       int // the size of the three together
}

func (g *Registrar) roster() (r roster) {
	join := func(list func() []string) string {
		if list == nil {
			return ""
		}
		names := list()
		r.size += len(names)
		return strings.Join(names, ",")
	}
	r.serving, r.creating, r.planned = join(g.Awaited), join(g.Creating), join(g.Planned)
	return r
}

func (n *nameServer) reset() {
	*n = nameServer{addr: n.addr, lastContact: n.lastContact, groupCount: n.groupCount}
}

// register adds this member to the routes. To a raftmq NameServer the leader sends only the topics that changed since
// the version it has, whichever leader sent that, and a follower sends none. Any other NameServer gets all topics.
func (g *Registrar) register(ctx context.Context, ns *nameServer, id int64, term uint64) error {
	ns.kvGroup = g.KV.group()
	ns.claim = g.Claims.Own()
	ns.roster = g.roster()
	if ns.term != term {
		if err := g.queryVersion(ctx, ns, id, term); err != nil {
			return err
		}
	}
	if g.client.defersToLeader(ns, id) {
		g.mu.Lock()
		g.lastID = -1 // the registration of the shared address belongs to the leader
		g.mu.Unlock()
		ns.registered = time.Now()
		return nil
	}

	if ns.incremental && id != 0 {
		return g.send(ctx, ns, id, term, protocol.RegisterFull, nil, g.Topics.Version())
	}
	if ns.incremental {
		if topics, version, ok := g.Topics.Since(ns.table); ok {
			err := g.send(ctx, ns, id, term, protocol.RegisterChanged, topics, version)
			if !errors.Is(err, errNeedFull) {
				return err
			}
		}
	}

	topics, version := g.Topics.Whole()
	return g.send(ctx, ns, id, term, protocol.RegisterFull, topics, version)
}

// queryVersion asks which version of the topic table the NameServer has, and which extensions it supports. RocketMQ's
// brokers send the same request before they register; RocketMQ's NameServers return no table label.
func (g *Registrar) queryVersion(ctx context.Context, ns *nameServer, id int64, term uint64) error {
	version := topics.DataVersion(g.Topics.Version(), term)
	resp, err := g.client.invoke(ctx, ns.addr, protocol.CodeQueryDataVersion, g.client.identityHeader(id).AppendFields(nil), version.Encode())
	if err != nil {
		return err
	}
	if _, refused := resp.Ext.Get(protocol.RegisterRefusedField); refused {
		return responseError(resp)
	}
	ns.term, ns.hasKV = term, false
	ns.table, ns.incremental = resp.Ext.Get(protocol.RegisterTableField)
	_, ns.knowsNodes = resp.Ext.Get(protocol.RegisterNodeField)
	return nil
}

// send sends one registration. The term is its stateVersion, so that the leader of an older term cannot take over an
// address (design D19).
func (g *Registrar) send(ctx context.Context, ns *nameServer, id int64, term uint64, scope string,
	configs []protocol.TopicConfig, version state.DataVersion) error {
	o := g.options
	table := protocol.RegisterBrokerBody{DataVersion: topics.DataVersion(version, term), Topics: configs}
	compressed := scope == protocol.RegisterFull && (ns.incremental || len(configs) > jsonTopicsMax)
	var body []byte
	if compressed {
		body = table.EncodeCompressed(ns.incremental)
	} else {
		body = table.Encode()
	}

	header := protocol.RegisterBrokerHeader{
		BrokerName:             o.Name,
		BrokerAddr:             o.Advertise,
		ClusterName:            o.Cluster,
		HAServerAddr:           o.Advertise,
		BrokerID:               id,
		HeartbeatTimeoutMillis: g.expiry().Milliseconds(),
		BodyCRC32:              protocol.BodyCRC(body),
		Compressed:             compressed,
	}

	group := g.status()
	ext := header.AppendFields(nil).Set(protocol.RegisterGroupField, group.UUID).Set(protocol.RegisterTopicsField, scope).
		Set(protocol.RegisterMembersField, strconv.Itoa(len(group.Members))).Set(identity.ClaimField, ns.claim.Encode())
	label := VersionLabel(version)
	if ns.incremental && id == 0 {
		ext = ext.Set(protocol.RegisterTableField, label)
	}
	if retired := g.Topics.settings.RetiredGroups(); id == 0 && len(retired) > 0 {
		ext = ext.Set(topicattr.RetiredField, strings.Join(retired, ","))
	}
	if ns.roster.serving != "" {
		ext = ext.Set(topicattr.AwaitedField, ns.roster.serving)
	}
	if ns.roster.creating != "" {
		ext = ext.Set(protocol.CreatingGroupsField, ns.roster.creating)
	}
	if ns.roster.planned != "" {
		ext = ext.Set(protocol.PlannedGroupsField, ns.roster.planned)
	}
	if ns.incremental && ns.groupCount != 0 {
		ext = ext.Set(protocol.RegisterGroupCountField, strconv.Itoa(ns.groupCount))
	}
	if ns.incremental && ns.kvGroup != "" {
		ext = ext.Set(namesrvkv.GroupField, ns.kvGroup)
	}
	if scope == protocol.RegisterChanged {
		ext = ext.Set(protocol.RegisterSinceField, ns.table)
	}

	resp, err := g.client.call(ctx, ns.addr, protocol.CodeRegisterBroker, ext, body)
	if err != nil {
		return err
	}

	g.noteGroupCount(ns, resp)
	if resp.Remark != "" {
		g.logger.Warn("the name server accepted the registration only in part", "nameServer", ns.addr, "remark", rpc.Truncate(resp.Remark))
	}
	_, ns.servesKV = resp.Ext.Get(namesrvkv.GroupField)
	if _, stillHasKV := resp.Ext.Get(namesrvkv.VersionField); !stillHasKV {
		ns.hasKV = false
	}
	ns.registered = time.Now()
	if id == 0 {
		ns.table = label
	}

	g.mu.Lock()
	if _, shown := resp.Ext.Get(protocol.RegisterDoorsField); shown {
		g.listsAliases[ns.addr] = true
	} else {
		delete(g.listsAliases, ns.addr)
	}
	_, knowsStatic := resp.Ext.Get(topicattr.StaticField)
	g.lacksStatic[ns.addr] = !knowsStatic
	changed := g.lastID != id
	g.lastID = id
	g.mu.Unlock()

	if changed {
		g.logger.Info("registered", "nameServer", ns.addr, "brokerId", id, "term", term)
	}
	return nil
}

// expiry is what the NameServers are told, long enough for heartbeats that are lost.
func (g *Registrar) expiry() time.Duration { return max(ExpiryMin, 4*g.options.HeartbeatInterval) }

func (g *Registrar) heartbeat(ctx context.Context, ns *nameServer, id int64, _ uint64) error {
	if g.client.defersToLeader(ns, id) {
		return nil
	}
	o := g.options
	header := protocol.BrokerHeartbeatHeader{
		ClusterName:            o.Cluster,
		BrokerAddr:             o.Advertise,
		BrokerName:             o.Name,
		BrokerID:               id,
		HeartbeatTimeoutMillis: g.expiry().Milliseconds(),
	}
	resp, err := g.client.call(ctx, ns.addr, protocol.CodeBrokerHeartbeat, header.AppendFields(nil).Set(identity.ClaimField, ns.claim.Encode()), nil)
	if err == nil {
		g.noteGroupCount(ns, resp)
	}
	return err
}

// unregister takes the member out of the routes at its stop.
func (g *Registrar) unregister(addresses ...string) {
	g.mu.Lock()
	id := g.lastID
	g.mu.Unlock()
	if id < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for _, addr := range addresses {
		wg.Go(func() {
			if err := g.client.unregister(ctx, addr, id); err != nil {
				g.logger.Debug("not unregistered", "nameServer", addr, "error", err)
			}
		})
	}
	wg.Wait()
}

// withdraw unregisters the member from one NameServer, once for each connection. It returns errWithdrawn on success,
// and otherwise the reason for the failure. An unreachable NameServer counts as a success once the registration has
// expired there.
func (g *Registrar) withdraw(ctx context.Context, ns *nameServer) error {
	g.mu.Lock()
	id := g.lastID
	g.mu.Unlock()
	if !ns.withdrawn && id >= 0 {
		call, cancel := context.WithTimeout(ctx, registerTimeout)
		defer cancel()
		if err := g.client.unregister(call, ns.addr, id); err != nil && time.Since(ns.lastContact) < g.expiry() {
			return err
		}
	}
	*ns = nameServer{addr: ns.addr, withdrawn: true, lastContact: ns.lastContact, groupCount: ns.groupCount}
	return errWithdrawn
}

// errNeedFull means that the NameServer does not have the version of the table that the changes are based on.
var errNeedFull = errors.New("the whole table is needed")

func responseError(resp *remoting.Command) error {
	if why, _ := resp.Ext.Get(protocol.RegisterRefusedField); why == protocol.RefusedNeedFull {
		return fmt.Errorf("%w: %s", errNeedFull, rpc.Truncate(resp.Remark))
	}
	text, _ := resp.Ext.Get(identity.ClaimField)
	if winner, err := identity.ParseClaim(text); err == nil {
		return &outrankedError{winner, time.Now()}
	}
	return fmt.Errorf("name server answered %d: %s", resp.Code, rpc.Truncate(resp.Remark))
}
