package settings

import (
	"strings"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The settings of a retirement. Only the catalog writes them.
const (
	KeyRetirement    = "brokerGroupState"    // placement.Draining or placement.Closed
	KeyRetiredGroups = "retiredBrokerGroups" // names, separated by commas; the same in all broker groups
)

// RetiredGroups returns the retired broker groups of the cluster.
func (s *Settings) RetiredGroups() []string {
	if list, ok := s.overridden(KeyRetiredGroups); ok {
		return strings.Split(list, ",")
	}
	return nil
}

// Retirement returns the state of this broker group, such as placement.Active.
func (s *Settings) Retirement() string {
	all := s.state.Settings()
	if list, ok := all[KeyRetiredGroups]; ok {
		for name := range strings.SplitSeq(list, ",") {
			if name == s.Config().Name {
				return placement.Retired
			}
		}
	}
	return all[KeyRetirement]
}

// RoutePermission returns the permission that limits all topics in routes.
func (s *Settings) RoutePermission() int32 {
	if s.Retirement() != placement.Active {
		return s.Permission() &^ protocol.PermWrite
	}
	return s.Permission()
}

// RequireOpen returns an error if a retirement or a fence keeps this broker group from storing a client's message in a
// topic. Stock producers then try another one.
func (s *Settings) RequireOpen(topic string) error {
	switch state := s.Retirement(); {
	case s.state.IsFenced():
		return rpc.Refuse(rpc.ErrUnavailable, "broker group %s is fenced: another copy of it has taken over; see raftmq tier status", s.Config().Name)
	case state == placement.Retired:
		return rpc.Refuse(rpc.ErrUnavailable, "broker group %s is retired", s.Config().Name)
	case state == placement.Closed && !message.IsRetryTopic(topic) && !message.IsDLQTopic(topic):
		return rpc.Refuse(rpc.ErrUnavailable, "broker group %s is being retired", s.Config().Name)
	}
	return nil
}
