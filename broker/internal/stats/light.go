package stats

import (
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state/light"
)

// RefuseLight counts a request that exceeds a limit of light queues, and returns the error for its client.
func (m *Metrics) RefuseLight(format string, args ...any) error {
	m.lightRefused.Add(1)
	return rpc.Refuse(rpc.ErrLightLimit, format, args...)
}

// LightError is [Metrics.RefuseLight] for the result code of a command. It returns nil unless the code stands for such
// a limit. queuesMax is the configured one.
func (m *Metrics) LightError(code int32, queuesMax int) error {
	switch code {
	case light.TooManyQueues:
		return m.RefuseLight("the broker group has reached its limit of %d light queues and lite topics (limits.light_queues)", queuesMax)
	case light.Full:
		return m.RefuseLight("the light queues of the broker group have reached their limit of %d MiB of references or of %d MiB of consumer offsets",
			light.QueueBytesMax>>20, light.ConsumerBytesMax>>20)
	}
	return nil
}

// CountLightRefusal counts err, unless it is nil, as a refusal at a limit of light queues, and returns it.
func (m *Metrics) CountLightRefusal(err error) error {
	if err != nil {
		m.lightRefused.Add(1)
	}
	return err
}

func (c *collector) collectLight(out output) {
	usage := c.sources.State.Light().Usage()
	out.put(metricLightQueues, float64(usage.Queues))
	out.put(metricLightBytes, float64(usage.QueueBytes+usage.ConsumerBytes))
	out.put(metricLightRefused, float64(c.counts.lightRefused.Load()))
}
