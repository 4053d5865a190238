package migrate

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A broker that is down disappears from its NameServers, with all that it holds. The mirror knows of it if it has seen
// it registered, if the NameServers expect it (only raftmq's do), or if the new cluster has copies from it.

// updateSources records which brokers are registered in the old cluster, and which its NameServers miss.
func (m *Mirror) updateSources(ctx context.Context, old []broker) error {
	absent, err := m.from.Admin().Absent(ctx, "")
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for name := range m.sources {
		m.sources[name] = false
	}
	for _, name := range absent {
		m.sources[name] = false
	}
	for _, b := range old {
		m.sources[b.name] = true
	}
	return nil
}

// findEarlierSources adds the brokers from which earlier runs have copied. It reads the last copy in each queue of the
// new cluster.
func (m *Mirror) findEarlierSources(ctx context.Context) error {
	new, err := read(ctx, m.to, false)
	for i := 0; err == nil && i < len(new); i++ {
		err = m.findSourcesOf(ctx, &new[i])
	}
	if err != nil {
		return fmt.Errorf("the new cluster: %w", err)
	}
	return nil
}

func (m *Mirror) findSourcesOf(ctx context.Context, b *broker) error {
	if !b.progressGroups[Group] {
		return nil
	}
	if err := b.readOffsets(ctx, m.to); err != nil {
		return err
	}
	for s, queues := range b.offsets {
		if s.group != Group || b.topics[s.topic].Perm&protocol.PermRead == 0 {
			continue
		}
		for id, behind := range queues {
			if id >= b.topics[s.topic].ReadQueueNums {
				continue
			}
			q := client.Queue{Topic: s.topic, Broker: b.name, ID: id}
			err := scan(ctx, m.copies, q, offset.Queue(max(0, behind-1)), offset.Queue(behind), func(last *message.Message) bool {
				m.addSource(originBroker(last, s.topic))
				return false
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *Mirror) addSource(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if name != "" && !m.sources[name] {
		m.sources[name] = false
	}
}

// missing lists the brokers of the old cluster that were not registered at the last look.
func (m *Mirror) missing() (names []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, registered := range m.sources {
		if !registered && !slices.Contains(m.opts.IgnoreBrokers, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (m *Mirror) isMissing(name string) bool { return name != "" && slices.Contains(m.missing(), name) }

// hasSourceBeyond reports whether the last look found a broker that registered too late to be among the copied ones.
func (m *Mirror) hasSourceBeyond(copied []broker) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, registered := range m.sources {
		if registered && !slices.ContainsFunc(copied, func(b broker) bool { return b.name == name }) {
			return true
		}
	}
	return false
}
