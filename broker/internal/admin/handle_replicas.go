package admin

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Replication status: 907 GET_BROKER_HA_STATUS. The part of the log that each term wrote: 1007 GET_BROKER_EPOCH_CACHE.
//
// Source: DefaultHAService, AutoSwitchHAService, EpochFileCache. Raft followers are reported as RocketMQ's slaves, and
// terms as epochs.

const (
	// rateWindow is how long request code 907 measures the replication rate.
	rateWindow = time.Second
	// epochsMax is how many of the latest terms request code 1007 returns.
	epochsMax = 64
)

// replicaStatus serves 907 and 1007.
type replicaStatus struct {
	state  *state.State
	status func() raftlog.Status
	config *settings.Config
	live   func() *settings.Config // has the members that were added since the start
}

func newReplicaStatus(d *Deps) *replicaStatus {
	return &replicaStatus{state: d.State, status: d.Node.Status, config: d.Config, live: d.Settings.Config}
}

func (h *replicaStatus) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeGetBrokerHAStatus, Class: protocol.Admin, Needs: rpc.OnCluster(access.Get), Follower: rpc.FollowerServes,
			Handle: h.haStatus, Note: "Takes one second, during which the transfer rate is measured"},
		{Code: protocol.CodeGetBrokerEpochCache, Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerServes, ReadsDisk: true, Handle: h.epochs, Note: "Returns the last 64 Raft terms as epochs"},
	}
}

func (h *replicaStatus) haStatus(r *rpc.Request) error {
	before, began := h.logEnds(h.status()), time.Now()
	time.AfterFunc(rateWindow, func() {
		defer r.Recover()
		s, seconds := h.status(), time.Since(began).Seconds()
		now := h.logEnds(s)
		r.Succeed(nil, h.buildHAStatus(&s, now, func(id raftlog.ServerID) int64 {
			if was, known := before[id]; known {
				return int64(float64(max(0, now[id]-was)) / seconds)
			}
			return 0
		}).Encode())
	})
	return nil
}

// logEnds returns the physical offset at which each member's log ends. The leader knows it for all members, and a
// follower only for itself.
func (h *replicaStatus) logEnds(s raftlog.Status) map[raftlog.ServerID]offset.Physical {
	ends := map[raftlog.ServerID]offset.Physical{s.Self: s.NextPosition}
	for _, m := range s.Members {
		if s.State != "leader" || m.ID == s.Self {
			continue
		}
		ends[m.ID] = s.NextPosition
		if m.MatchIndex < s.LastIndex {
			_, ends[m.ID], _ = h.state.LogEntry(m.MatchIndex + 1) // 0 if that entry is no longer retained
		}
	}
	return ends
}

func (h *replicaStatus) buildHAStatus(s *raftlog.Status, ends map[raftlog.ServerID]offset.Physical, rate func(raftlog.ServerID) int64) protocol.HAStatus {
	if s.State != "leader" {
		own := protocol.HAFollower{
			MasterAddr:              h.live().Advertised[s.Leader.Name()],
			MaxOffset:               int64(s.NextPosition),
			MasterFlushOffset:       int64(s.LeaderNextPosition),
			TransferredByteInSecond: rate(s.Self),
			LastReadTimestamp:       max(0, s.LeaderContact.UnixMilli()),
		}
		if last, _, err := h.state.LogEntry(s.LastIndex); err == nil {
			own.LastWriteTimestamp = last.AppendedAt.UnixMilli()
		}
		return protocol.HAStatus{HAClientRuntimeInfo: own}
	}

	all := protocol.HAStatus{Master: true, MasterCommitLogMaxOffset: int64(s.NextPosition)}
	for _, m := range s.Members {
		if m.ID == s.Self {
			continue
		}
		end := int64(ends[m.ID])
		follower := protocol.HAConnection{
			Addr:                    h.live().Advertised[m.ID.Name()],
			SlaveAckOffset:          end,
			TransferFromWhere:       end,
			Diff:                    int64(s.NextPosition) - end,
			InSync:                  replica.InSync(s, &m, time.Now()),
			TransferredByteInSecond: rate(m.ID),
		}
		if follower.InSync {
			all.InSyncSlaveNums++
		}
		all.HAConnectionInfo = append(all.HAConnectionInfo, follower)
	}
	return all
}

func (h *replicaStatus) epochs(r *rpc.Request) error {
	s := h.status()
	body := protocol.EpochCache{
		ClusterName: h.config.Cluster,
		BrokerName:  h.config.Name,
		BrokerID:    replica.BrokerID(s.Members, s.Leader, s.Self),
		MaxOffset:   int64(s.NextPosition),
	}

	end := s.NextPosition
	for last := s.LastIndex; last > 0 && last >= s.FirstIndex && len(body.EpochList) < epochsMax; {
		lastEntry, _, err := h.state.LogEntry(last)
		if err != nil {
			return err
		}
		first := s.FirstIndex + offset.Index(sort.Search(int(last-s.FirstIndex), func(i int) bool {
			e, _, err := h.state.LogEntry(s.FirstIndex + offset.Index(i))
			return err == nil && e.Term >= lastEntry.Term
		}))
		_, start, err := h.state.LogEntry(first)
		if err != nil {
			return err
		}
		body.EpochList = append(body.EpochList, protocol.Epoch{
			Epoch:       epochOf(lastEntry.Term),
			StartOffset: int64(start),
			EndOffset:   int64(end),
		})
		end, last = start, first-1
	}

	slices.Reverse(body.EpochList)
	return r.SucceedWith(body)
}

// epochOf converts a term to RocketMQ's 32-bit epoch. Larger terms become math.MaxInt32.
func epochOf(t offset.Term) int32 { return int32(min(t, math.MaxInt32)) }
