package process

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/internal/metric"
)

var errRestoring = errors.New("it is being restored from the bucket")

// pause asks a member to let go of its directory.
type pause struct{ stopped, over chan struct{} }

// grant says that the member has stopped, waits until the pause is over, and reports false if ctx has ended.
func (p *pause) grant(ctx context.Context) bool {
	close(p.stopped)
	select {
	case <-p.over:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// whileStopped calls do while this node's member of a broker group, if there is one, does not use its directory.
func (p *process) whileStopped(ctx context.Context, group string, do func() error) error {
	if m := p.members.Load().of(group); m != nil {
		asked := &pause{make(chan struct{}), make(chan struct{})}
		defer close(asked.over)
		select {
		case m.pauses <- asked:
			<-asked.stopped
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return do()
}

// runUntilPaused runs an instance to its end. If a pause has ended it, it waits until that is over, and reports whether
// the member should start again.
func (m *member) runUntilPaused(ctx context.Context, in *instance) (resume bool, err error) {
	running, stop := context.WithCancel(ctx)
	var asked *pause
	var listening sync.WaitGroup
	listening.Go(func() {
		select {
		case asked = <-m.pauses:
			stop()
		case <-running.Done():
		}
	})
	err = in.broker.Run(running)
	in.close()
	stop()
	listening.Wait()
	if asked == nil {
		return false, err
	}
	m.setFailure(errRestoring)
	return asked.grant(ctx), nil
}

var metricRestorable = metric.Info{
	Name:   "raftmq_standby_restorable_timestamp_seconds",
	Kind:   metric.Gauge,
	Labels: []string{"broker_group"},
	Help:   "On a standby node, the time up to which the bucket can restore a broker group; 0 if there is none or it is unknown.",
}

// standbyGauges exports founding.Node.Restorable.
type standbyGauges struct{ restorable func() map[string]time.Time }

func (*standbyGauges) Describe(out chan<- *prometheus.Desc) { out <- describe(metricRestorable) }

func (g *standbyGauges) Collect(out chan<- prometheus.Metric) {
	for group, at := range g.restorable() {
		out <- prometheus.MustNewConstMetric(describe(metricRestorable), prometheus.GaugeValue, float64(max(at.Unix(), 0)), group)
	}
}
