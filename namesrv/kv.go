package namesrv

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// orderTopicNamespace holds the queue numbers of strictly ordered topics, written by mqadmin updateOrderConf.
const orderTopicNamespace = "ORDER_TOPIC_CONFIG"

// kvService has the KV configuration. The catalog group stores the entries, and its leader sends them here. While the registrations name no such broker
// group, changes are kept in memory, and are handed over once one appears (kv_writer.go).
//
// Its lock is a leaf: route requests and registrations take it under Server.mu.
type kvService struct {
	logger  hclog.Logger
	caps    Caps
	writes  chan kvWrite // for run; a change is refused when it is full
	changed wait.Bell    // copies has changed

	mu     sync.Mutex
	copies []*kvCopy // by name. There are several only if clusters share this NameServer, and then each stores every change
	// The changes that no broker group has stored yet. They override copies, and no key is in both.
	unstoredPuts, unstoredDeletes namesrvkv.Table
}

// kvCopy is what the leader of one broker group has sent.
type kvCopy struct {
	group   string
	conn    *remoting.Conn // nil until the entries have arrived
	version uint64
	entries namesrvkv.Table
}

func newKVService(c Caps, logger hclog.Logger) *kvService {
	return &kvService{
		logger: logger, caps: c, writes: make(chan kvWrite, kvWritesMax), changed: wait.NewBell(), unstoredPuts: namesrvkv.Table{}, unstoredDeletes: namesrvkv.Table{},
	}
}

// expect sets the broker groups that store the entries.
func (k *kvService) expect(groups []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if slices.EqualFunc(k.copies, groups, func(c *kvCopy, group string) bool { return c.group == group }) {
		return
	}
	copies := make([]*kvCopy, len(groups))
	for i, group := range groups {
		if copies[i] = k.copyLocked(group); copies[i] == nil {
			copies[i] = &kvCopy{group: group}
		}
	}
	k.copies = copies
	k.changed.Ring()
}

// appendStatus adds to the response to a registration whether the entries of its broker group are wanted, and whether they have come over conn.
func (k *kvService) appendStatus(ext protocol.Fields, group string, conn *remoting.Conn) protocol.Fields {
	k.mu.Lock()
	defer k.mu.Unlock()
	c := k.copyLocked(group)
	if c == nil {
		return ext
	}
	if c.conn == conn {
		ext = ext.Set(namesrvkv.VersionField, strconv.FormatUint(c.version, 10))
	}
	return ext.Set(namesrvkv.GroupField, group)
}

func (k *kvService) copyLocked(group string) *kvCopy {
	if at := slices.IndexFunc(k.copies, func(c *kvCopy) bool { return c.group == group }); at >= 0 {
		return k.copies[at]
	}
	return nil
}

// install replaces the copy of a broker group.
func (k *kvService) install(sent kvCopy) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	c := k.copyLocked(sent.group)
	if c == nil {
		return fmt.Errorf("%s is not among the broker groups whose KV entries this NameServer serves", sent.group)
	}
	c.conn, c.version, c.entries = sent.conn, sent.version, sent.entries
	k.changed.Ring()
	return nil
}

// checkLearned returns an error if a key that is missing here may exist. noneDue says that no further broker group is expected to register.
func (k *kvService) checkLearned(noneDue bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, c := range k.copies {
		if c.conn == nil {
			return &refusal{protocol.SystemError, protocol.RemarkNotReady + ": the leader of " + c.group + " has not sent the KV entries yet"}
		}
	}
	if len(k.copies) == 0 && !noneDue {
		return &refusal{protocol.SystemError, protocol.RemarkNotReady + ": it waits for the brokers, which store the KV entries"}
	}
	return nil
}

// lookup returns the value of an entry. certain is true if it exists, or was deleted here.
func (k *kvService) lookup(namespace, key string) (value string, exists, certain bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, deleted := k.unstoredDeletes[namespace][key]; deleted {
		return "", false, true
	}
	value, exists = k.unstoredPuts[namespace][key]
	for i := 0; !exists && i < len(k.copies); i++ {
		value, exists = k.copies[i].entries[namespace][key]
	}
	return value, exists, exists
}

// list returns a copy of a namespace, or nil if it has no entries.
func (k *kvService) list(namespace string) map[string]string {
	k.mu.Lock()
	defer k.mu.Unlock()
	all := map[string]string{}
	for _, c := range slices.Backward(k.copies) {
		maps.Copy(all, c.entries[namespace])
	}
	maps.Copy(all, k.unstoredPuts[namespace])
	for key := range k.unstoredDeletes[namespace] {
		delete(all, key)
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// orderConf returns the queue configuration of a strictly ordered topic, or "".
func (k *kvService) orderConf(topic string) string {
	conf, _, _ := k.lookup(orderTopicNamespace, topic)
	return conf
}

// checkCaps returns an error if a change would take the entries beyond the caps.
func (k *kvService) checkCaps(c kvChange) error {
	if c.deletes {
		return nil
	}
	if size := len(c.namespace) + len(c.key) + len(c.value); size > k.caps.KVBytes {
		return fmt.Errorf("%w: entry of %d bytes, at most %d (namesrv.kv_entry_size_max)", errFull, size, k.caps.KVBytes)
	}
	if _, exists, _ := k.lookup(c.namespace, c.key); exists {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	stored := 0
	for _, c := range k.copies {
		stored = max(stored, c.entries.Len())
	}
	if n := stored + k.unstoredPuts.Len(); n >= k.caps.KVEntries {
		return fmt.Errorf("%w: %d KV entries (namesrv.kv_entries_max)", errFull, n)
	}
	return nil
}

// keepInMemory makes a change that no broker group can store. A deletion is remembered unless noneDue, because a broker group that has the key may yet appear.
func (k *kvService) keepInMemory(c kvChange, noneDue bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	remember := c.deletes && !noneDue
	if n := k.unstoredDeletes.Len(); remember && n >= k.caps.KVEntries {
		return fmt.Errorf("%w: %d deletions of KV entries wait for a broker (namesrv.kv_entries_max)", errFull, n)
	}
	k.forgetLocked(c)
	if remember {
		k.unstoredDeletes.Put(c.namespace, c.key, "")
	} else if !c.deletes {
		k.unstoredPuts.Put(c.namespace, c.key, c.value)
	}
	return nil
}

// forgetLocked drops the unstored change of the key of c.
func (k *kvService) forgetLocked(c kvChange) {
	k.unstoredPuts.Delete(c.namespace, c.key)
	k.unstoredDeletes.Delete(c.namespace, c.key)
}

// kvGroupsMax bounds the copies, and with them the memory that registrations can claim.
const kvGroupsMax = 16

// kvGroupNames counts, for each name, the broker groups whose registrations say that it stores the KV entries.
type kvGroupNames map[string]int

// set records what the registrations of g say.
func (n kvGroupNames) set(g *group, name string) {
	if g.kvGroup == name {
		return
	}
	if n[g.kvGroup]--; n[g.kvGroup] <= 0 {
		delete(n, g.kvGroup)
	}
	if g.kvGroup = strings.Clone(name); name != "" {
		n[g.kvGroup]++
	}
}

// confirmed returns the sorted names, except those whose own leader says otherwise, as one of release 0.6 does.
func (n kvGroupNames) confirmed(groups map[string]*group) []string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(n)), func(name string) bool {
		g := groups[name]
		return g != nil && g.leader != "" && g.kvGroup != name
	})
	return names[:min(len(names), kvGroupsMax)]
}
