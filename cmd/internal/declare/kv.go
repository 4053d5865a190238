package declare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// orderNamespace has the entries of mqadmin updateOrderConf, by topic. That of an existing topic is its key order_conf.
const orderNamespace = "ORDER_TOPIC_CONFIG"

// kvEntry is an entry of mqadmin updateKvConfig, which the NameServers serve.
type kvEntry struct {
	Namespace string `key:"namespace"`
	Key       string `key:"key"`
	Value     string `key:"value"`

	At config.Place
}

func (e *kvEntry) name() string { return e.Namespace + " " + e.Key }

func (e *kvEntry) validate(report reporter) {
	report(e.At, "namespace", unless(e.Namespace != "", "an entry needs one"))
	report(e.At, "key", unless(e.Key != "", "an entry needs one"))
	_, _, err := namesrvkv.Record(e.Namespace, e.Key, e.Value)
	report(e.At, "value", cmp.Or(err, unless(e.Value != "", "an entry needs one; --prune removes an entry that the file lacks")))
}

// readKV fills c.kv for some namespaces. It asks the NameServers, because RocketMQ's keep their entries themselves.
func (c *cluster) readKV(ctx context.Context, namespaces []string) error {
	for _, namespace := range slices.Compact(slices.Sorted(slices.Values(namespaces))) {
		err := c.retry(ctx, func(ctx context.Context) error {
			resp, err := c.Client.InvokeNameServer(ctx, protocol.CodeGetKVListByNamespace, &protocol.NamespaceHeader{Namespace: namespace}, nil)
			if client.IsCode(err, protocol.QueryNotFound) {
				return nil
			}
			var entries protocol.KVTable
			if err == nil {
				err = entries.Decode(resp.Body)
			}
			c.kv[namespace] = entries.Table
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// kvEntries returns what readKV has found, without the entries that are the order_conf of a topic.
func (c *cluster) kvEntries(isTopic func(name string) bool) (all []kvEntry) {
	for _, namespace := range sortedKeys(c.kv) {
		for _, key := range sortedKeys(c.kv[namespace]) {
			if namespace != orderNamespace || !isTopic(key) {
				all = append(all, kvEntry{Namespace: namespace, Key: key, Value: c.kv[namespace][key]})
			}
		}
	}
	return all
}

// planKV plans the kv blocks, and the key order_conf of topics.
func (p *plan) planKV(ctx context.Context) error {
	if err := p.readKV(ctx, p.namespacesToCompare()); err != nil {
		return err
	}
	wanted, before := table[string]{}, len(p.steps[putSettings])
	for _, t := range p.file.Topics {
		if t.OrderConf != nil {
			wanted.put(orderNamespace, t.Name, *t.OrderConf)
			p.planEntry(kindOrderConf, t.Name, kvEntry{Namespace: orderNamespace, Key: t.Name, Value: *t.OrderConf})
		}
	}
	for _, e := range p.file.KV {
		p.declared[kindKV+":"+e.name()] = e.At
		if _, twice := wanted[e.Namespace][e.Key]; twice {
			p.refuse(kindKV+":"+e.name(), "key", "it is declared twice")
		} else if !p.planEntry(kindKV, e.name(), e) {
			p.unchanged++
		}
		wanted.put(e.Namespace, e.Key, e.Value)
	}
	if p.file.KV != nil {
		p.pruneKV(wanted)
	}
	if len(p.steps[putSettings]) == before {
		return nil
	}
	return p.retry(ctx, p.checkNameServerAccess)
}

func (p *plan) namespacesToCompare() (all []string) {
	if p.file.KV != nil {
		all = append(all, p.namespaces...)
	}
	for _, e := range p.file.KV {
		all = append(all, e.Namespace)
	}
	if slices.ContainsFunc(p.file.Topics, func(t topic) bool { return t.OrderConf != nil }) {
		all = append(all, orderNamespace)
	}
	return all
}

func (p *plan) pruneKV(wanted table[string]) {
	extra := slices.DeleteFunc(p.kvEntries(func(name string) bool { return p.willHave("Topic:" + name) }), func(e kvEntry) bool {
		_, declared := wanted[e.Namespace][e.Key]
		return declared
	})
	for _, e := range extra {
		e.Value = ""
		if p.ifPruning(kindKV, []string{e.name()}) != nil {
			p.planEntry(kindKV, e.name(), e)
		}
	}
}

// planEntry reports whether an entry changes. An empty value deletes it.
func (p *plan) planEntry(kind, name string, e kvEntry) bool {
	old := p.kv[e.Namespace][e.Key]
	if e.Value == old {
		return false
	}
	code, header := protocol.CodePutKVConfig, protocol.Header(&protocol.PutKVHeader{
		Namespace: e.Namespace,
		Key:       e.Key,
		Value:     e.Value,
	})
	if e.Value == "" {
		code, header = protocol.CodeDeleteKVConfig, &protocol.KVHeader{Namespace: e.Namespace, Key: e.Key}
	}
	p.add(putSettings, func(ctx context.Context) error {
		return p.retry(ctx, func(ctx context.Context) error { return p.tellNameServers(ctx, code, header) })
	}, valueChange(kind, name, old, e.Value))
	return true
}

// checkNameServerAccess sends an admin request that changes nothing. NameServers admit those by address, not by user.
func (c *cluster) checkNameServerAccess(ctx context.Context) error {
	if err := c.tellNameServers(ctx, protocol.CodeGetNamesrvConfig, nil); err != nil {
		return fmt.Errorf("kv and order_conf need a NameServer that accepts changes: %w", err)
	}
	return nil
}

// tellNameServers succeeds if any NameServer accepts a request: raftmq's share their entries, and RocketMQ's do not.
func (c *cluster) tellNameServers(ctx context.Context, code int32, header protocol.Header) error {
	var failures []error
	for _, addr := range c.Client.NameServers() {
		_, err := c.Client.Invoke(ctx, addr, code, header, nil)
		failures = append(failures, err)
	}
	if slices.Contains(failures, nil) {
		return nil
	}
	return errors.Join(failures...)
}
