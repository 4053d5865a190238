package migrate

import (
	"context"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// lightSupport is what an old broker tells about its light queues.
type lightSupport struct {
	listed  bool // it is raftmq. Early releases of RocketMQ 4 never answer a request that they do not know
	enabled bool // it is RocketMQ with enableLmq, where any topic may have them
}

// mayHaveLightQueues reports whether the old topic may have readers without offsets in its queues. It is true when in
// doubt, because copying all messages is safe.
func (l *copier) mayHaveLightQueues(ctx context.Context) (bool, error) {
	route, err := l.m.from.Route(ctx, l.from.Topic)
	if err != nil {
		return false, err
	}
	addr, ok := route.Replica(l.from.Broker, 0)
	if !ok {
		return true, nil
	}
	return l.m.askForLightQueues(ctx, addr, l.from.Topic)
}

func (m *Mirror) askForLightQueues(ctx context.Context, addr, topic string) (bool, error) {
	var page lightadmin.Page
	support, err := m.lightSupportOf(ctx, addr)
	if support.listed {
		page, err = lightadmin.List(ctx, admin.LeaderAt(m.from, addr), lightadmin.Request{Topic: topic, Limit: 1})
	}
	switch {
	case client.IsCode(err, protocol.RequestCodeNotSupported):
		return false, nil
	case client.IsCode(err, protocol.NoPermission):
		return true, nil
	}
	return support.enabled || page.Total > 0, err
}

// lightSupportOf asks a broker once, however many copiers begin together: RocketMQ 5 walks its whole timer wheel for
// each request for its runtime information.
func (m *Mirror) lightSupportOf(ctx context.Context, addr string) (lightSupport, error) {
	support, err, _ := m.lightRequests.Do(addr, func() (any, error) { return m.loadLightSupport(ctx, addr) })
	return support.(lightSupport), err
}

func (m *Mirror) loadLightSupport(ctx context.Context, addr string) (support lightSupport, err error) {
	if known, ok := m.lightSupport.Load(addr); ok {
		return known.(lightSupport), nil
	}
	var s source
	if s.runtime, err = m.from.Admin().BrokerInfo(ctx, addr); err == nil && !s.isRaftmq() {
		s.config, err = m.from.Admin().BrokerConfig(ctx, addr)
	}
	if err == nil {
		support = lightSupport{listed: s.isRaftmq(), enabled: s.config["enableLmq"] == "true"}
		m.lightSupport.Store(addr, support)
	}
	return support, err
}
