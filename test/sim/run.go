package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/test/history"
)

// Counts is what histories did. A power cut counts once, however many machines it took.
type Counts struct {
	Histories, Faults, PowerCuts, Acked, Elections, Quarantines int
	Virtual                                                     time.Duration
}

// Result is what a run of a schedule gave.
type Result struct {
	Schedule Schedule
	History  *history.History
	Counts   Counts
	Lines    []string // of the processes' logs
	Problems []history.Problem
	Kept     string // where a failure's files are; "" if there are no problems

	members []*Member
}

// Play runs a schedule in the present bubble, checks the history and returns what came out. What a failure left is kept in a new
// directory below keep; "-" keeps nothing.
func Play(t testing.TB, s Schedule, keep string) *Result {
	opts := []Option{Seed(s.Seed), Retention(s.Retention), SyncTime(max(s.Sync, syncTime)), Members(max(s.Members, 3)), Uneven(s.Uneven), Busy(s.Busy), Slow(s.Class == Links)}
	opts = append(opts, Growing(s.Seed%7%2 == 1)) // 7 does not divide the number of classes, so each class has both kinds
	opts = append(opts, Dedup(s.Seed%4 >= 2), GRPC(s.Class == Proxied))
	if s.Class == Time {
		opts = append(opts, KeepFor(keptInTime))
	}
	if s.Class == Reads {
		opts = append(opts, TailCache(256<<10)) // consumers read from disk; what is on its way to followers is in memory, as in life
	}
	c := New(t, opts...)
	switch s.Class {
	case Rollbacks:
		return playRollbacks(c, s, keep)
	case Proxied:
		return playProxied(c, s, keep)
	}
	c.StartLoad()
	for _, f := range s.Faults {
		c.plan(action{at: c.History.Since() + f.At, do: func() { c.Inflict(f) }, fault: true})
	}
	c.Run(s.Length)
	return c.Finish(s, keep)
}

// Inflict does one fault now and plans its end.
func (c *Cluster) Inflict(f Fault) {
	c.History.Event("fault %v", f)
	c.counts.Faults++
	c.History.Fault(c.History.Since(), c.History.Since()+f.For)
	names := resolveTarget(c, f.On)
	if len(names) == 0 {
		return
	}
	name := names[0]
	undo := func(do func()) { c.After(f.For, do) }
	heal := func() { undo(func() { c.healMember(name) }) }
	switch f.Kind {
	case KindKill:
		c.Kill(name)
		undo(func() { c.Start(name) })
	case KindPower:
		c.PowerCut(names...)
		undo(func() { c.Start(names...) })
	case KindStop:
		c.Stop(name)
		undo(func() { c.startAfterStop(name) })
	case KindKillAt, KindPowerAt:
		c.HaltAt(name, int(f.Arg), writesLog, f.Kind == KindPowerAt)
		undo(func() { c.Start(name) })
	case KindPause:
		c.Pause(name)
		undo(func() { c.healMember(name); c.HealDisk(name) })
	case KindCut:
		c.Cut(name)
		heal()
	case KindCutOut, KindCutIn:
		c.CutOneWay(name, f.Kind == KindCutOut)
		heal()
	case KindSilence:
		c.CutClients(name)
		heal()
	case KindLose:
		c.LoseAnswers(f.For)
	case KindBridge:
		c.bridge(name)
		undo(func() { c.Heal() })
	case KindFlap:
		c.flap(name, 5, f.For/10)
	case KindReset:
		c.Reset(name)
	case KindRefuse:
		c.refuseAll(name)
		heal()
	case KindDelay:
		c.Delay(name, time.Duration(f.Arg)*time.Millisecond)
		heal()
	default:
		inflictLocal(c, f, name)
	}
}

// inflictLocal does the faults of one machine's disk, clock and place in the group.
func inflictLocal(c *Cluster, f Fault, name string) {
	healDisk := func() { c.After(f.For, func() { c.HealDisk(name) }) }
	switch f.Kind {
	case KindHang:
		c.HangDisk(name)
		healDisk()
	case KindSlow:
		c.SlowDisk(name, time.Duration(f.Arg)*time.Millisecond)
		healDisk()
	case KindFailSync:
		c.FailDisk(name, vfs.OpSync)
		healDisk()
	case KindFailWrite:
		c.FailDisk(name, vfs.OpWrite)
		healDisk()
	case KindFull:
		c.FillDisk(name, f.Arg<<10)
		healDisk()
	case KindSlowRead:
		c.SlowReads(name, time.Duration(f.Arg)*time.Millisecond)
		healDisk()
	case KindBreak:
		c.BreakClient(uint64(f.Arg))
	case KindSkew:
		c.SkewClock(name, time.Duration(f.Arg)*time.Second)
		c.After(f.For, func() { c.SkewClock(name, 0) })
	case KindRot:
		c.Rot(name, uint64(f.Arg))
		c.After(f.For, func() { c.Start(name) })
	case KindTransfer:
		c.Transfer()
	case KindReplace:
		c.Replace(name)
	case KindNames:
		c.restartNameServer(int(uint64(f.Arg) % uint64(len(c.names))))
	}
}

// writesLog matches what makes appends durable.
func writesLog(op vfs.Op) bool {
	return strings.Contains(op.Path, "/commitlog/") && (op.Kind == vfs.OpWrite || op.Kind == vfs.OpSync)
}

func resolveTarget(c *Cluster, on string) []string {
	all := []string{}
	for _, m := range c.members {
		all = append(all, m.name)
	}
	switch on {
	case "leader":
		if l := c.Leader(); l != "" {
			return []string{l}
		}
		return all[:1]
	case "follower":
		if f := c.Followers(); len(f) > 0 {
			return f[c.rng.IntN(len(f)):][:1]
		}
		return all[:1]
	case "all":
		return all
	case "majority":
		c.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		return all[:len(all)/2+1]
	}
	return []string{on}
}
