package archive

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	// classesMax is the number of retention classes in an interval, besides tier.PendingClass. Each costs at least one
	// object.
	classesMax = 8
	// unlimited stands for the retention 0 where retentions are compared.
	unlimited = time.Duration(math.MaxInt64)
)

// retentionOf returns the present retention of a topic, or unlimited.
func (a *Archiver) retentionOf(t *state.Topic) time.Duration {
	return cmp.Or(a.Settings.TopicRetention(t), unlimited)
}

func holdsPendingMessages(t *state.Topic) bool {
	return t.Name == message.ScheduleTopic || t.Name == message.TimerTopic || t.Name == message.HalfTopic
}

// classLimits divides retentions into at most classesMax classes, and returns the longest of each in ascending order.
// It divides where the ratio between neighbours is largest. It reorders retentions.
func classLimits(retentions []time.Duration) []time.Duration {
	slices.Sort(retentions)
	retentions = slices.Compact(retentions)
	if len(retentions) <= classesMax {
		return retentions
	}
	last := len(retentions) - 1
	ends := make([]int, last)
	for i := range ends {
		ends[i] = i
	}
	ratio := func(i int) float64 { return float64(retentions[i+1]) / float64(retentions[i]) }
	slices.SortStableFunc(ends, func(i, j int) int { return cmp.Compare(ratio(j), ratio(i)) })
	limits := []time.Duration{retentions[last]}
	for _, i := range ends[:classesMax-1] {
		limits = append(limits, retentions[i])
	}
	slices.Sort(limits)
	return limits
}

// assignClasses sets the class of each queue that has messages, and sorts the queues as a tier.Writer needs them. It
// returns the longest retention of each class, or 0 for unlimited.
func assignClasses(queues []queuePlan) []time.Duration {
	var retentions []time.Duration
	for _, q := range queues {
		if q.ordinals.Min < q.ordinals.Max && !q.pending {
			retentions = append(retentions, q.retention)
		}
	}
	limits := classLimits(retentions)

	longest := make([]time.Duration, 1+len(limits))
	for i := range queues {
		q := &queues[i]
		q.class = tier.PendingClass
		if q.ordinals.Min == q.ordinals.Max {
			continue
		}
		if !q.pending {
			at, _ := slices.BinarySearch(limits, q.retention)
			q.class = uint8(1 + at)
		}
		longest[q.class] = max(longest[q.class], q.retention)
	}

	slices.SortFunc(queues, func(a, b queuePlan) int {
		return cmp.Or(cmp.Compare(a.class, b.class), cmp.Compare(a.key.Topic, b.key.Topic), cmp.Compare(a.key.Queue, b.key.Queue))
	})
	for class, retention := range longest {
		if retention == unlimited {
			longest[class] = 0
		}
	}
	return longest
}
