package archive

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/wait"
)

// Reading and compressing an interval competes with sends for the leader's CPU. So an upload runs only a few times as
// fast as its log was written, unless something waits for it.
const (
	// speedup is the ratio of an interval's upload rate to the rate at which it was written.
	speedup = 4
	// relaxedRateMin, in bytes per second, keeps the upload of a slowly written interval short.
	relaxedRateMin = 16 << 20
	// paceStep is the shortest pause with which the rate is limited.
	paceStep = 2 * time.Millisecond
)

// pacer limits the rate at which an upload reads the log.
type pacer struct {
	currentRate func() int64 // bytes per second; called once per checkInterval

	rate    int64
	ratedAt time.Time
	paidTo  time.Time // when the bytes read so far are within the rate
}

// wait returns once size more bytes are within the rate. It returns false if ctx ends first.
func (p *pacer) wait(ctx context.Context, size int) bool {
	now := time.Now()
	if now.Sub(p.ratedAt) >= checkInterval {
		p.rate, p.ratedAt = p.currentRate(), now
	}
	if earliest := now.Add(-paceStep); p.paidTo.Before(earliest) {
		p.paidTo = earliest
	}
	p.paidTo = p.paidTo.Add(time.Duration(size) * time.Second / time.Duration(p.rate))
	return p.paidTo.Sub(now) < paceStep || wait.Sleep(ctx, p.paidTo.Sub(now))
}

// rateFor returns the bytes per second at which the interval that ends at a snapshot point is to be uploaded now.
func (a *Archiver) rateFor(end state.Boundary) int64 {
	free := a.DiskFree()
	if a.Node.Status().SendsRefused != "" || (free >= 0 && free < a.Settings.Config().DiskFreeMin) {
		return a.UploadRate // retention can free nothing before the upload ends
	}
	return relaxedRate(a.State.Boundaries(), end, a.UploadRate)
}

// relaxedRate returns speedup times the rate at which the interval before end was written, within relaxedRateMin and
// limit. It returns limit if a later interval is waiting, so that the archive never falls behind for this reason.
func relaxedRate(all []state.Boundary, end state.Boundary, limit int64) int64 {
	if len(all) == 0 || all[len(all)-1].Index != end.Index {
		return limit
	}
	var written int64 // bytes per second; unknown for the first interval
	if len(all) > 1 {
		begin := all[len(all)-2]
		written = int64(end.End-begin.End) * 1000 / max(end.WallTime-begin.WallTime, 1)
	}
	return min(max(speedup*written, relaxedRateMin), limit)
}
