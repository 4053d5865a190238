package admin

import (
	"fmt"
	"runtime"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/release"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A broker's runtime statistics: 28 GET_BROKER_RUNTIME_INFO.
//
// Source: AdminBrokerProcessor#prepareRuntimeInfo, StoreStatsService. RocketMQ's exporter discards the whole response
// if one of its keys is missing or has a value that it cannot parse.

// runtimeInfo serves 28.
type runtimeInfo struct {
	state        *state.State
	status       func() raftlog.Status
	metrics      *stats.Metrics
	longPolls    func() int
	longPollsMax int // the limit on long polls
	disk         func() (total, free int64)
	started      time.Time
	adminAddress string
	grpcAddress  string
}

func newRuntimeInfo(d *Deps) *runtimeInfo {
	return &runtimeInfo{
		state:        d.State,
		status:       d.Node.Status,
		metrics:      d.Metrics,
		longPolls:    d.LongPollCount,
		longPollsMax: d.Config.PullsParkedMax,
		disk:         d.DiskUsage,
		started:      d.Started,
		adminAddress: d.Config.AdminAddress,
		grpcAddress:  d.Config.GRPCAddress,
	}
}

func (a *runtimeInfo) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: protocol.CodeGetBrokerRuntimeInfo, Class: protocol.Query, Needs: rpc.OnCluster(access.Get),
		Follower: rpc.FollowerServes, Handle: a.get}}
}

func (a *runtimeInfo) get(r *rpc.Request) error {
	table := map[string]string{
		"bootTimestamp":     strconv.FormatInt(a.started.UnixMilli(), 10),
		"runtime":           uptime(time.Since(a.started)),
		"brokerVersion":     strconv.Itoa(int(protocol.Version)),
		"brokerVersionDesc": "V5_3_3",
		"raftmqVersion":     release.Version(),
		"goroutines":        strconv.Itoa(runtime.NumGoroutine()),

		"pullThreadPoolQueueSize":         strconv.Itoa(a.longPolls()),
		"pullThreadPoolQueueCapacity":     strconv.Itoa(a.longPollsMax),
		"remainTransientStoreBufferNumbs": strconv.Itoa(1<<31 - 1), // what RocketMQ reports when it has no such buffers
	}
	for _, name := range alwaysZero {
		table[name] = "0"
	}
	a.metrics.AddRuntimeInfo(table)
	a.addLog(table)
	a.addDelays(table)
	// raftmq migrate reads these counts; RocketMQ has no such keys.
	table["timedMessages"] = strconv.FormatInt(msginfo.PendingCount(a.state, message.TimerTopic, state.TimedMessages), 10)
	table["openTransactions"] = strconv.FormatInt(msginfo.PendingCount(a.state, message.HalfTopic, state.HalfMessages), 10)
	table["grpcAddress"] = a.grpcAddress // for raftmq bench receive
	if a.adminAddress != "" {            // for commands that are given only a NameServer
		table["adminAddress"] = a.adminAddress
	}
	return r.SucceedWith(protocol.KVTable{Table: table})
}

// alwaysZero lists keys that tools parse but that have no counterpart here: no request waits in a thread pool, and an
// acknowledged message is already readable.
var alwaysZero = []string{
	"sendThreadPoolQueueSize", "litePullThreadPoolQueueSize", "queryThreadPoolQueueSize", "ackThreadPoolQueueSize", "EndTransactionQueueSize",
	"sendThreadPoolQueueCapacity", "litePullThreadPoolQueueCapacity", "queryThreadPoolQueueCapacity", "ackThreadPoolQueueCapacity",
	"EndTransactionThreadPoolQueueCapacity",
	"sendThreadPoolQueueHeadWaitTimeMills", "pullThreadPoolQueueHeadWaitTimeMills", "litePullThreadPoolQueueHeadWaitTimeMills",
	"queryThreadPoolQueueHeadWaitTimeMills", "ackThreadPoolQueueHeadWaitTimeMills",
	"dispatchBehindBytes", "dispatchMaxBuffer", "pageCacheLockTimeMills", "startAcceptSendRequestTimeStamp",
	"timerReadBehind", "timerOffsetBehind", "timerCongestNum", "timerEnqueueTps", "timerDequeueTps",
}

// addLog adds the values for the log, its disk and the Raft state.
func (a *runtimeInfo) addLog(table map[string]string) {
	s := a.status()
	total, free := a.disk()
	ratio := 0.0
	if total > 0 && free >= 0 {
		ratio = float64(total-free) / float64(total)
	}

	voters := 0
	for _, m := range s.Members {
		if m.Voter {
			voters++
		}
	}

	for name, value := range map[string]string{
		"brokerActive":             strconv.FormatBool(s.State == "leader"),
		"earliestMessageTimeStamp": strconv.FormatInt(stats.Earliest(a.state, a.started), 10),
		"commitLogDiskRatio":       strconv.FormatFloat(ratio, 'f', 4, 64),
		"consumeQueueDiskRatio":    strconv.FormatFloat(ratio, 'f', 4, 64),
		"remainHowManyDataToFlush": fmt.Sprintf("%d B", s.Unflushed),
		"commitLogMinOffset":       strconv.FormatInt(int64(s.FirstPosition), 10),
		"commitLogMaxOffset":       strconv.FormatInt(int64(s.NextPosition), 10),
		"commitLogDirCapacity":     fmt.Sprintf("Total : %d B, Free : %d B.", total, free),
		"raftState":                s.State,
		"raftTerm":                 strconv.FormatInt(int64(s.Term), 10),
		"raftLeader":               string(s.Leader),
		"raftCommitIndex":          strconv.FormatInt(int64(s.CommitIndex), 10),
		"raftAppliedIndex":         strconv.FormatInt(int64(s.AppliedIndex), 10),
		"raftVoters":               strconv.Itoa(voters),
		"flushMode":                s.Flush,
	} {
		table[name] = value
	}
}

// addDelays adds the progress of each delay level, as "released,stored".
func (a *runtimeInfo) addDelays(table map[string]string) {
	t := a.state.Topic(message.ScheduleTopic)
	if t == nil {
		return
	}
	for level, cursor := range a.state.DelayCursors() {
		bounds := a.state.Range(consumequeue.Key{Topic: t.ID, Queue: level - 1})
		table["scheduleMessageOffset_"+strconv.Itoa(int(level))] = fmt.Sprintf("%d,%d", cursor, bounds.Max)
	}
}

// uptime formats d as RocketMQ does: [ 0 days, 1 hours, 2 minutes, 3 seconds ].
func uptime(d time.Duration) string {
	s := int64(d.Seconds())
	return fmt.Sprintf("[ %d days, %d hours, %d minutes, %d seconds ]", s/86400, s/3600%24, s/60%60, s%60)
}
