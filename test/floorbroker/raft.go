package main

import (
	"bytes"
	"io"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

// startRaft starts one member of a hashicorp/raft group with the given addresses. Its log is in memory, and a follower
// also stores it in own.
func startRaft(node int, addresses []string, transport raft.Transport, own *ringLog) *raft.Raft {
	conf := raft.DefaultConfig()
	conf.LocalID, conf.LogLevel = raft.ServerID(strconv.Itoa(node)), "off"
	// Snapshots limit the memory of the log. A follower that lags behind them skips entries, which can only make the floor
	// faster.
	conf.SnapshotInterval, conf.SnapshotThreshold, conf.TrailingLogs = time.Second, 1, 256
	var logs raft.LogStore = raft.NewInmemStore()
	if node != 0 {
		logs = followerStore{logs, own}
		conf.HeartbeatTimeout, conf.ElectionTimeout = 24*time.Hour, 24*time.Hour // the route names node 0, so no other may start an election
	}
	r, err := raft.NewRaft(conf, emptyState{}, logs, raft.NewInmemStore(), raft.NewInmemSnapshotStore(), transport)
	check(err)
	if node == 0 {
		var group raft.Configuration
		for n, address := range addresses {
			group.Servers = append(group.Servers, raft.Server{ID: raft.ServerID(strconv.Itoa(n)), Address: raft.ServerAddress(address)})
		}
		check(r.BootstrapCluster(group).Error())
	}
	return r
}

func listenForRaft(address string) *raft.NetworkTransport {
	transport, err := raft.NewTCPTransport(address, nil, 3, time.Minute, io.Discard)
	check(err)
	return transport
}

// propose makes one log entry of all that arrived while the previous entry was being committed; two entries in flight
// were no faster. It does not return. The leader fsyncs in parallel with its followers. Raft counts the leader's copy
// in every majority, so an acknowledgement waits for that fsync too.
func propose(r *raft.Raft, queue *sendQueue, own *ringLog) {
	var batch []byte
	for {
		batch = queue.nextBatch(batch)
		entry := bytes.Clone(batch) // Raft keeps it
		proposal := r.Apply(entry, 0)
		end := own.store(entry)
		for proposal.Error() != nil { // not the leader yet, or no longer
			<-r.LeaderCh()
			proposal = r.Apply(entry, 0)
		}
		queue.acknowledge(end)
	}
}

// followerStore fsyncs the data of entries before it adds them to a log in memory.
type followerStore struct {
	raft.LogStore
	disk *ringLog
}

func (s followerStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s followerStore) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		s.disk.write(entry.Data)
	}
	check(s.disk.file.Sync())
	return s.LogStore.StoreLogs(entries)
}

// emptyState is a state machine that keeps nothing, and its snapshot.
type emptyState struct{}

func (emptyState) Apply(*raft.Log) any                  { return nil }
func (emptyState) Snapshot() (raft.FSMSnapshot, error)  { return emptyState{}, nil }
func (emptyState) Restore(r io.ReadCloser) error        { return r.Close() }
func (emptyState) Persist(sink raft.SnapshotSink) error { return sink.Close() }
func (emptyState) Release()                             {}
