package namesrv

import (
	"fmt"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Codes 100, 101, 102 and 219, and namesrvkv.CodeTable. Source: DefaultRequestProcessor#putKVConfig and following. Difference: the entries are not in a file
// of each NameServer, but in the replicated state of the catalog group (kv.go).

func init() {
	serves(
		rule{code: protocol.CodePutKVConfig, class: protocol.Admin, handle: putKV, note: "Answered once the catalog group has replicated the entry"},
		rule{code: protocol.CodeGetKVConfig, class: protocol.Public, handle: getKV, note: "Returns 1 instead of 22 until the brokers have sent the entries"},
		rule{code: protocol.CodeDeleteKVConfig, class: protocol.Admin, handle: deleteKV},
		rule{code: protocol.CodeGetKVListByNamespace, class: protocol.Public, handle: listKV},
		rule{code: namesrvkv.CodeTable, name: "KV_TABLE", class: protocol.Peer, handle: installKV},
	)
}

func putKV(s *Server, r *remoting.Request) (*remoting.Command, error) {
	var h protocol.PutKVHeader
	if err := h.Decode(r.Ext); err != nil {
		return nil, err
	}
	return nil, enqueueKV(s, r, kvChange{namespace: h.Namespace, key: h.Key, value: h.Value})
}

func deleteKV(s *Server, r *remoting.Request) (*remoting.Command, error) {
	var h protocol.KVHeader
	if err := h.Decode(r.Ext); err != nil {
		return nil, err
	}
	return nil, enqueueKV(s, r, kvChange{namespace: h.Namespace, key: h.Key, deletes: true})
}

// enqueueKV passes a change to kvService.run, which answers r.
func enqueueKV(s *Server, r *remoting.Request, c kvChange) error {
	c.namespace, c.key, c.value = strings.Clone(c.namespace), strings.Clone(c.key), strings.Clone(c.value) // they are parts of the request's header
	select {
	case s.kv.writes <- kvWrite{c, r, time.Now().Add(kvLeaderWait)}:
		return nil
	default:
		return &refusal{protocol.SystemBusy, fmt.Sprintf("%d changes of KV entries are waiting; try again", kvWritesMax)}
	}
}

func getKV(s *Server, r *remoting.Request) (*remoting.Command, error) {
	var h protocol.KVHeader
	if err := h.Decode(r.Ext); err != nil {
		return nil, err
	}
	unlearned := s.kv.checkLearned(dueAt(s).none) // before the lookup, because the entries may arrive in between
	switch value, exists, certain := s.kv.lookup(h.Namespace, h.Key); {
	case exists:
		return &remoting.Command{Ext: (&protocol.KVResponseHeader{Value: value}).AppendFields(nil)}, nil
	case unlearned != nil && !certain:
		return nil, unlearned
	}
	return nil, &refusal{protocol.QueryNotFound, fmt.Sprintf("No config item, Namespace: %s Key: %s", h.Namespace, h.Key)}
}

func listKV(s *Server, r *remoting.Request) (*remoting.Command, error) {
	var h protocol.NamespaceHeader
	if err := h.Decode(r.Ext); err != nil {
		return nil, err
	}
	// A NameServer that knows of no broker group lists what it was given itself.
	if err := s.kv.checkLearned(dueAt(s).none || s.kv.list(h.Namespace) != nil); err != nil {
		return nil, err
	}
	table := s.kv.list(h.Namespace)
	if table == nil {
		return nil, &refusal{protocol.QueryNotFound, "No config item, Namespace: " + h.Namespace}
	}
	return &remoting.Command{Body: (&protocol.KVTable{Table: table}).Encode()}, nil
}

// installKV accepts entries only over the connection that owns the registration of the leader, so a deposed leader cannot bring back old ones.
func installKV(s *Server, r *remoting.Request) (*remoting.Command, error) {
	var h protocol.BrokerIdentityHeader
	if err := h.Decode(r.Ext); err != nil {
		return nil, err
	}
	version, err := kvVersion(r.Ext)
	if err != nil {
		return nil, err
	}
	entries, err := namesrvkv.Decode(r.Body)
	if err != nil {
		return nil, err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	var leader *member
	if g := s.mu.table.groups[h.BrokerName]; g != nil {
		leader = g.byID(0)
	}
	if leader == nil || leader.conn != r.Conn.ID() {
		return nil, fmt.Errorf("%w: as the leader of %.64q", errUnknownMember, h.BrokerName)
	}
	return &remoting.Command{}, s.kv.install(kvCopy{h.BrokerName, r.Conn, version, entries})
}

// dueAt returns which brokers s still waits for. Unlike a topic, a KV entry is not called unknown merely because ReadyAfter has passed: its readers take that
// for "never configured".
func dueAt(s *Server) brokersDue {
	s.mu.RLock()
	defer s.mu.RUnlock()
	now := s.clock.Now()
	ready := s.readyLocked(now)
	return brokersDue{none: s.opts.ReadyAfter < 0 || ready && s.mu.table.hadLeader, soon: !ready && now.Sub(s.mu.started) < returnTime}
}
