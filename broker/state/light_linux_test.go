package state

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

// BenchmarkMillionLightQueues runs Apply and state.db, without a log and consume queues, with a checkpoint after every
// 250,000 commands. It creates a million queues with random names of 50 bytes, sends a million messages to them at
// random, and has 10,000 of them read. Then it commits an offset in every queue and reads again. Times are CPU times of
// the process, including the encoding of commands, checkpoints and garbage collection. Run it alone, with -benchtime
// 1x: it reports the peak RSS.
func BenchmarkMillionLightQueues(b *testing.B) {
	const queues, active, perEntry, perCheckpoint = 1_000_000, 10_000, 100, 250_000
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	db, err := openDatabase(b.TempDir())
	check(err)
	defer db.close()
	m := newMachine(countingQueues{})
	var out changes
	checkpoint := make(chan error, 1)
	checkpoint <- nil
	save := func() {
		check(<-checkpoint)
		m.gather()
		f := &frozen{meta: appendMeta(nil, &m.meta), records: m.dirty}
		m.dirty = map[recordName]*[]byte{}
		go func() { checkpoint <- db.commit(f) }()
	}
	measure := func(unit string, per time.Duration, do func()) {
		before := cpuTime()
		do()
		b.ReportMetric(float64(cpuTime()-before)/float64(per), unit)
		status := processStatus(b)
		b.Logf("after %s: RSS %d MiB, of which %d of files; peak %d", unit, status.VmRSS>>20, status.RssFile>>20, status.VmHWM>>20)
	}
	run := func(name string, count int, command func(i int) []byte) {
		measure("cpu-ns/"+name, time.Duration(count), func() {
			var subs [][]byte
			for i := range count {
				if subs = append(subs, command(i)); len(subs) < perEntry && i < count-1 {
					continue
				}
				out.reset()
				entry := raftlog.Committed{Index: m.meta.applied + 1, Data: batch(m.meta.groupTime+2, 0, subs...)}
				results, _ := m.apply(&entry, &out)
				subs = subs[:0]
				if results[0].Code != OK {
					b.Fatalf("%s: result %d", name, results[0].Code)
				}
				if (i+1)%perCheckpoint == 0 || i == count-1 {
					save()
				}
			}
			check(<-checkpoint)
			checkpoint <- nil
		})
	}
	name := func(i int) string {
		return fmt.Sprintf("%%LMQ%%$session$%018x%018x", uint64(i)*0x9E3779B97F4A7C15, i)
	}
	random, body := rand.New(rand.NewPCG(1, 0)), testMessage("T", 0, 1, "body")
	sendTo := func(i int, d *light.Dispatch) []byte {
		body.QueueID = int32(i % 8)
		return AppendLightSend(nil, 1, 0, nil, body, SendKey{}, d)
	}
	sendLight := func(i int) []byte { return sendTo(i, &light.Dispatch{Names: []string{name(i)}}) }
	m.meta.groupTime = 30 * 24 * time.Hour.Milliseconds()
	m.setTopic(&Topic{ID: 1, Name: "T", ReadQueues: 8, WriteQueues: 8})
	m.putRecord(tableTopics, topicKey(1), appendTopic(nil, m.ids.get(1)))
	idleHeap, idle := liveHeap(), processStatus(b).VmRSS

	run("plain", perCheckpoint, func(i int) []byte { name(i); return sendTo(i, nil) })
	run("create", queues, sendLight)
	run("send", queues, func(int) []byte { return sendLight(random.IntN(queues)) })
	consume := func(i int) []byte { // a send, a pop and an acknowledgement
		queue := i / 3 % active * (queues / active)
		if i%3 == 0 {
			return sendLight(queue)
		}
		_, c, _ := lightOf(m).View().Consumer(name(queue), "consumers")
		at := c.Offset()
		if i%3 == 1 {
			return light.AppendTake(nil, &light.Take{Queue: name(queue), Group: "consumers", Ordered: true, Fence: 1, From: at,
				To: at + 1, Messages: []offset.Queue{at}})
		}
		return light.AppendSettle(nil, name(queue), "consumers", []light.Delivery{{Offset: at, Fence: 1}}, false)
	}
	run("active", 3*perCheckpoint, consume)
	measure("cpu-ms/snapshot", time.Millisecond, func() {
		_, err = db.writeImage(io.Discard, m.meta.applied)
		check(err)
	})
	measure("cpu-ms/digest", time.Millisecond, func() { m.digest() })
	measure("cpu-ms/sweep", time.Millisecond, func() {
		var sweep light.Sweep
		for more := true; more; {
			_, more = sweep.Step(lightOf(m).View(), func(uint32, int32) offset.Queue { return 0 })
		}
	})
	usage := lightOf(m).View().Usage()
	b.ReportMetric(float64(processStatus(b).VmHWM-idle)/(1<<20), "peak-rss-MiB")
	b.ReportMetric(float64(liveHeap()-idleHeap)/(1<<20), "heap-MiB")
	b.ReportMetric(float64(usage.QueueBytes+usage.ConsumerBytes)/(1<<20), "encoded-MiB")

	run("commit", queues, func(i int) []byte { return light.AppendCommits(nil, light.Commit{Queue: name(i), Group: "consumers"}) })
	run("active-all-read", 3*perCheckpoint, consume)
	b.ReportMetric(float64(processStatus(b).VmHWM-idle)/(1<<20), "peak-rss-all-read-MiB")
	measure("cpu-ms/restart", time.Millisecond, func() {
		if m, _, err = db.load(); err != nil || lightOf(m).View().Count(1) != queues {
			b.Fatalf("not restored: %v", err)
		}
	})
	measure("cpu-ms/delete-group", time.Millisecond, func() { lightOf(m).RemoveGroup("consumers") })
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for wrong arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func liveHeap() uint64 {
	debug.FreeOSMemory()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

func processStatus(b *testing.B) (status procfs.ProcStatus) {
	self, err := procfs.Self()
	if err == nil {
		status, err = self.NewStatus()
	}
	if err != nil {
		b.Fatal(err)
	}
	return status
}
