package health

import (
	"math"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/benchname"
)

// Consumer has the facts about one consumer group in one broker group.
type Consumer struct {
	Name           string
	Active         bool          // it has a connected client, or is consuming without heartbeats
	Paused         bool          // consumption is disabled
	Inconsistent   bool          // its clients have different subscriptions
	Full           bool          // its clients are gRPC push consumers that all hold as many slow jobs as they may
	Lag            int64         // without retries
	LagAge         time.Duration // the age of the oldest message of Lag
	Retries        int64         // messages that are due for a retry
	RetryAge       time.Duration // the age of the oldest of those
	NewDeadLetters int64         // within Thresholds.DeadLetterWindow
	// LagHistory returns the lag during Thresholds.GrowthWindow, oldest first and evenly spaced, with NaN where it is
	// unknown.
	LagHistory func() []float64
	Skips      []Skips // recent ones
}

// Skips counts the messages of a topic that the clients in By passed although those in For subscribed to them.
type Skips struct {
	Topic   string
	Count   int64
	By, For []string
}

// CheckConsumer appends the findings about a consumer group. Of the rules about its backlog, only the most specific one
// fires. The consumer groups of raftmq bench have none.
func (t *Thresholds) CheckConsumer(found []Finding, group string, c *Consumer) []Finding {
	if benchname.IsGroup(c.Name) {
		return found
	}
	find := func(r *Rule, weight int64, more ...string) {
		found = append(found, r.Find(append(more, "group", group, "consumer", c.Name)...).withWeight(weight))
	}

	var growth int64
	if c.Active && c.Lag >= t.Growth {
		growth = sustainedGrowth(c.LagHistory())
	}
	ageMax := t.Behind
	if !c.Active {
		ageMax = min(t.Idle, t.Behind)
	}
	oldLag, oldRetries := c.Lag > 0 && c.LagAge > ageMax, c.Retries > 0 && c.RetryAge > ageMax

	switch {
	case !oldLag && !oldRetries && growth < t.Growth:
	case c.Paused:
		find(ConsumerPaused, c.Lag+c.Retries, "lag", number(c.Lag+c.Retries), "seconds", number(max(c.LagAge, c.RetryAge)/time.Second))
	case oldLag && !c.Active && c.LagAge > t.Idle:
		find(NoConsumer, c.Lag, "lag", number(c.Lag), "seconds", number(c.LagAge/time.Second))
	case growth >= t.Growth:
		find(LagGrowing, growth, "lag", number(c.Lag), "growth", number(growth), "seconds", number(t.GrowthWindow/time.Second))
	case oldLag:
		find(ConsumerBehind, int64(c.LagAge), "lag", number(c.Lag), "seconds", number(c.LagAge/time.Second))
	default:
		find(RetryBacklog, c.Retries, "count", number(c.Retries), "seconds", number(c.RetryAge/time.Second))
	}

	if c.Full && !c.Paused && growth >= t.Growth {
		find(ConsumersFull, growth)
	}
	if c.NewDeadLetters > 0 {
		find(DeadLetters, c.NewDeadLetters, "count", number(c.NewDeadLetters), "seconds", number(t.DeadLetterWindow/time.Second))
	}
	for _, s := range c.Skips {
		find(MessagesSkipped, s.Count, "count", number(s.Count), "topic", s.Topic, "by", strings.Join(s.By, ", "), "for", strings.Join(s.For, ", "))
	}
	if c.Inconsistent {
		find(InconsistentSubscriptions, 0)
	}
	return found
}

// sustainedGrowth returns by how much the lowest lag in the last third of a window exceeds the highest in its first
// third. It is 0 if the last third is not above the middle one, so that a burst which is being worked off does not
// count.
func sustainedGrowth(lag []float64) int64 {
	third := len(lag) / 3
	_, first := extremes(lag[:third])
	_, middle := extremes(lag[third : len(lag)-third])
	low, high := extremes(lag[len(lag)-third:])
	if low > first && high > middle { // false if a third is unknown
		return int64(low - first)
	}
	return 0
}

// extremes returns the lowest and the highest known value, or NaN if there is none.
func extremes(values []float64) (low, high float64) {
	low, high = math.NaN(), math.NaN()
	for _, v := range values {
		if math.IsNaN(low) || v < low {
			low = v
		}
		if math.IsNaN(high) || v > high {
			high = v
		}
	}
	return low, high
}
