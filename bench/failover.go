package bench

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
)

// Fault is something that is done to the cluster during a run.
type Fault struct {
	At   time.Duration // since the start of sending
	Name string        // "kill leader"
	// Heals says that it undoes the fault before it: it is also made when the run ends in between.
	Heals bool
	// Do does it and says what was done: "n1 killed". The text becomes part of the report.
	Do func(ctx context.Context) (string, error)
}

// Mark says when a fault was made and what followed.
type Mark struct {
	Name   string  `json:"name"`
	Detail string  `json:"detail,omitempty"`
	Error  string  `json:"error,omitempty"`
	From   float64 `json:"from"` // seconds since the start of the run
	To     float64 `json:"to"`   // when Do returned
	// Gap is the longest gap in the acknowledgements of any queue, from the fault until the next one.
	Gap Gap `json:"gap"`
	// DeliveryGap is the same for deliveries.
	DeliveryGap Gap `json:"delivery_gap,omitzero"`
}

// TookMillis is how long making the fault took.
func (m Mark) TookMillis() float64 { return (m.To - m.From) * 1000 }

// retryFor is how long a message of a fail-over run is tried again before it counts as failed.
const retryFor = 30 * time.Second

// failover sends messages until each is acknowledged, makes faults meanwhile, and reads everything back.
func (r *running) failover(ctx context.Context) error {
	p := newProducers(r.links, r.settings, client.ProducerOptions{Group: "raftmq-bench", RetryFor: retryFor})
	sends, deliveries := newGapTracker(len(r.links.queues)), newGapTracker(len(r.links.queues))
	c, err := newCheckedSender(r, func(l *lane, body []byte, done func(client.SendResult, error)) {
		queue := r.links.index[r.links.queue(l.seq)]
		sends.expect(queue, l.intended)
		deliveries.expect(queue, l.intended)
		p.send(l, body, func(result client.SendResult, err error) {
			if err == nil && result.Code == 0 {
				sends.progress(queue, l.intended, r.clock())
			}
			done(result, err)
		})
	})
	if err != nil {
		return err
	}
	start, err := r.links.offsets(ctx, (*client.Client).MaxOffset)
	if err != nil {
		return err
	}
	acks := NewRecorder("acked", r.settings, len(r.links.clients))
	if err := r.begin(ctx, acks); err != nil {
		return err
	}
	// These readers have no ledger: a message that they saw could still be lost in a later fault.
	live := &readers{r: r, id: c.id, next: slices.Clone(start), arrived: func(m mark, _ int, now time.Duration) {
		deliveries.progress(r.links.index[r.links.queue(m.number)], m.intended, now)
	}}
	reading := r.goBeside(ctx, live.follow)
	faulty := r.goBeside(ctx, r.makeFaults)
	r.generate(ctx, c, acks)
	faulty.stop()
	reading.stop()

	r.measureGaps(sends, deliveries)
	rd := &readers{r: r, ledger: c.ledger, id: c.id, next: start}
	rd.verify(context.WithoutCancel(ctx))
	return nil
}

// errOver is why a fault was not made: a run without it has shown nothing of it.
var errOver = errors.New("the run was over before")

// makeFaults makes each fault at its time, one after the other, until ctx ends. No node is left dead or frozen that was to come back. Faults whose time
// has not come are marked as failed.
func (r *running) makeFaults(ctx context.Context) {
	over := false
	for _, f := range r.faults {
		pause(ctx, f.At-r.clock())
		over = over || ctx.Err() != nil && !f.Heals
		m := Mark{Name: f.Name, From: round(r.clock().Seconds(), 3)}
		if over {
			if !f.Heals {
				m.To, m.Error = m.From, errOver.Error()
				r.run.Faults = append(r.run.Faults, m)
			}
			continue
		}
		detail, err := f.Do(context.WithoutCancel(ctx))
		m.To, m.Detail = round(r.clock().Seconds(), 3), detail
		if err != nil {
			m.Error = err.Error()
		}
		r.run.Faults = append(r.run.Faults, m)
		if r.onFault != nil {
			r.onFault(m)
		}
	}
}

func (r *running) measureGaps(sends, deliveries *gapTracker) {
	r.run.Gap, r.run.DeliveryGap = new(sends.longest(0, r.ended).gap()), new(deliveries.longest(0, r.ended).gap())
	for i := range r.run.Faults {
		m := &r.run.Faults[i]
		until := r.ended
		if i+1 < len(r.run.Faults) {
			until = min(until, time.Duration(r.run.Faults[i+1].From*float64(time.Second)))
		}
		from := time.Duration(m.From * float64(time.Second))
		m.Gap, m.DeliveryGap = sends.longest(from, until).gap(), deliveries.longest(from, until).gap()
	}
}
