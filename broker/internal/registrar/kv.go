package registrar

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// kvWritesMax bounds the writes that wait for their turn. A NameServer sends one at a time.
	kvWritesMax = 256
	// kvWriteTimeout is how long a write waits for the catalog.
	kvWriteTimeout = 5 * time.Second
)

// KV stores the NameServers' key-value configuration on the leader of the catalog group, and sends it to them. See
// package namesrvkv.
type KV struct {
	// CatalogGroup is the broker group that holds the cluster catalog, or would hold it. Set it before Run.
	CatalogGroup string
	// Store changes texts of the access table, and returns once they are applied. Set it before Run.
	Store func(ctx context.Context, texts map[string]string) error

	registrar *Registrar
	state     *state.State
}

// group returns the value of namesrvkv.GroupField. It is empty while a member of an older release may become the
// leader.
func (kv *KV) group() string {
	if kv.state.FeatureLevel() < state.LevelTopicKinds {
		return ""
	}
	return kv.CatalogGroup
}

// LevelRaised triggers a registration, because its namesrvkv.GroupField depends on the feature level. It never blocks.
func (kv *KV) LevelRaised() { kv.registrar.changed() }

func (kv *KV) isStoredHere() bool { return kv.group() == kv.registrar.options.Name }

// send sends the entries to a NameServer at which this member is registered as the leader, unless it has them.
func (kv *KV) send(ctx context.Context, ns *nameServer) error {
	access := kv.state.Access()
	isUpToDate := ns.hasKV && ns.kvVersion == access.Version
	if !ns.servesKV || !kv.isStoredHere() || isUpToDate {
		return nil
	}
	client := kv.registrar.client
	ext := client.identityHeader(0).AppendFields(nil).Set(namesrvkv.VersionField, strconv.FormatUint(access.Version, 10))
	ctx, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	if _, err := client.call(ctx, ns.addr, namesrvkv.CodeTable, ext, namesrvkv.FromRecords(access.Texts).Encode()); err != nil {
		return fmt.Errorf("send the key-value configuration: %w", err)
	}
	ns.hasKV, ns.kvVersion = true, access.Version
	return nil
}

// run serves the NameServers' writes until ctx ends. It takes them one at a time, so that the limits hold.
func (kv *KV) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-kv.registrar.client.kvWrites:
			kv.serve(ctx, r)
		}
	}
}

func (kv *KV) serve(ctx context.Context, r *remoting.Request) {
	defer r.Recover()
	g := kv.registrar
	if !kv.isStoredHere() || !g.hasLease() {
		r.ReplyCode(protocol.ServiceNotAvailable, "this member of broker group "+g.options.Name+" is not the leader of the catalog group")
		return
	}
	texts, err := kv.plan(r)
	if err != nil {
		r.ReplyCode(protocol.SystemError, err.Error())
		return
	}
	ctx, cancel := context.WithTimeout(ctx, kvWriteTimeout)
	defer cancel()
	if err := kv.Store(ctx, texts); err != nil {
		r.ReplyCode(protocol.ServiceNotAvailable, fmt.Sprintf("broker group %s may not have stored the change: %s", g.options.Name, rpc.Truncate(err.Error())))
		return
	}
	ext := protocol.Fields{{Key: namesrvkv.VersionField, Value: strconv.FormatUint(kv.state.Access().Version, 10)}}
	g.changed()
	g.AfterRegistered(func() { r.Reply(&remoting.Command{Ext: ext}) })
}

// plan validates a write and returns the texts that it changes. There are none if it deletes a key that is too long to
// exist.
func (kv *KV) plan(r *remoting.Request) (texts map[string]string, _ error) {
	written, err := namesrvkv.Decode(r.Body)
	if err != nil {
		return nil, err
	} else if written.Len() != 1 {
		return nil, errors.New("a write must have exactly one key-value entry")
	}
	_, deletes := r.Ext.Get(namesrvkv.DeleteField)
	texts, after := map[string]string{}, namesrvkv.FromRecords(kv.state.Access().Texts)
	for namespace, entries := range written {
		for key, value := range entries {
			name, text, err := namesrvkv.Record(namespace, key, value)
			if deletes {
				if err == nil {
					texts[name] = ""
				}
				return texts, nil
			} else if err != nil {
				return nil, err
			}
			texts[name] = text
			after.Put(namespace, key, value)
		}
	}
	if full := kv.registrar.status().SendsRefused; full != "" {
		return nil, fmt.Errorf("the disk of broker group %s is full: %s", kv.registrar.options.Name, full)
	}
	return texts, after.CheckSize()
}
