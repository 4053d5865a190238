package history

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker"
)

// nodeReport is a node's usage with the time at which it arrived.
type nodeReport struct {
	at time.Time
	broker.Usage
}

// nodeSnapshot has the newest reports of the nodes that answered.
type nodeSnapshot struct {
	usage map[string]broker.Usage
	rows  map[key]row
}

// Nodes returns the newest usage of each member that answered, by node. The map must not be modified.
func (r *Recorder) Nodes() map[string]broker.Usage { return r.nodes.Load().usage }

// RecordNodes adds the usage of the members that answered, and keeps that map. The series of nodes that are not among
// members are dropped.
func (r *Recorder) RecordNodes(now time.Time, usage map[string]broker.Usage, members []string) {
	rows := map[key]row{}
	var sends []broker.LatencyBucket // the sends of all nodes since their previous reports
	fullest, allExtra := unknownRow, unknownRow
	for node, u := range usage {
		storage := row{unknown, unknown, float32(u.LogBytes), float32(u.Connections)}
		if u.DiskTotal > 0 {
			storage[columnDiskUsed], storage[columnDiskTotal] = float32(u.DiskTotal-u.DiskFree), float32(u.DiskTotal)
			if isUnknown(fullest[columnDiskTotal]) || storage.diskShare() > fullest.diskShare() {
				fullest = storage
			}
		}

		requests, extra := unknownRow, unknownRow
		if before := r.reports[node]; before.continuedBy(&u, now) {
			since, seconds := combine(u.SendLatency, before.SendLatency, -1), float32(now.Sub(before.at).Seconds())
			requests = row{float32(u.MessagesIn-before.MessagesIn) / seconds, float32(u.MessagesOut-before.MessagesOut) / seconds,
				quantile(since, 0.5), quantile(since, 0.99)}
			sends = combine(since, sends, 1)
			extra[columnRefused] = float32(u.RefusedSends-before.RefusedSends) / seconds
			allExtra[columnRefused] = addKnown(allExtra[columnRefused], extra[columnRefused])
		}

		if u.Outlook != (broker.DiskOutlook{}) {
			extra[columnDiskHeld] = float32(u.Outlook.Held)
		}
		rows[key{kindExtra, node}] = extra
		r.reports[node] = nodeReport{now, u}
		rows[key{kindStorage, node}], rows[key{kindRequests, node}] = storage, requests
	}

	rows[key{kind: kindStorage}] = fullest
	rows[key{kind: kindExtra}] = allExtra
	rows[key{kind: kindRequests}] = row{unknown, unknown, quantile(sends, 0.5), quantile(sends, 0.99)}

	isMember := func(node string) bool { return slices.Contains(members, node) }
	for node := range r.reports {
		if !isMember(node) {
			delete(r.reports, node)
		}
	}
	for _, node := range members {
		if _, answered := usage[node]; !answered { // an explicit gap, which its next report does not fill
			rows[key{kindStorage, node}], rows[key{kindRequests, node}] = unknownRow, unknownRow
			rows[key{kindExtra, node}] = unknownRow
		}
	}

	r.store.recordNodes(now.Unix(), rows, isMember)
	r.nodes.Store(&nodeSnapshot{usage, rows})
}

// The columns of kindExtra.
const columnDiskHeld, columnRefused = 0, 1

// addKnown adds v to a sum, which is unknown before its first value.
func addKnown(sum, v float32) float32 {
	if isUnknown(sum) {
		return v
	}
	return sum + v
}

// DiskHeld is DiskFree for broker.DiskOutlook.Held.
func (r *Recorder) DiskHeld(node string, window time.Duration, now time.Time) (held []float64, step time.Duration) {
	points, step := r.window(key{kindExtra, node}, window, now)
	for _, p := range points {
		held = append(held, float64(p[columnDiskHeld]))
	}
	return held, step
}

func (r row) diskShare() float32 { return r[columnDiskUsed] / r[columnDiskTotal] }

// continuedBy reports whether the counters of next continue those of the report, which they do not after a restart.
func (before *nodeReport) continuedBy(next *broker.Usage, now time.Time) bool {
	return !before.at.IsZero() && now.After(before.at) && next.Started.Equal(before.Started)
}

// combine returns the counts of a plus factor times those of b. It ignores b if that has other buckets.
func combine(a, b []broker.LatencyBucket, factor int64) []broker.LatencyBucket {
	sum := slices.Clone(a)
	if len(a) == len(b) {
		for i := range sum {
			sum[i].Count += factor * b[i].Count
		}
	}
	return sum
}

// quantile returns a quantile of a cumulative histogram in milliseconds, interpolated within its bucket as Prometheus
// does. It is unknown without samples.
func quantile(buckets []broker.LatencyBucket, q float64) float32 {
	if len(buckets) == 0 || buckets[len(buckets)-1].Count <= 0 {
		return unknown
	}
	rank := q * float64(buckets[len(buckets)-1].Count)
	var below broker.LatencyBucket
	for _, b := range buckets {
		if float64(b.Count) >= rank {
			share := (rank - float64(below.Count)) / float64(b.Count-below.Count)
			return float32(1000 * (below.Seconds + share*(b.Seconds-below.Seconds)))
		}
		below = b
	}
	return unknown
}
