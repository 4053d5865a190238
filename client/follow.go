package client

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// leaders are those of the broker groups as NameServers have named them to a client that insists.
type leaders struct {
	mu  sync.Mutex
	now map[string]string // broker group → address of its leader
	led map[string]string // address → broker group that it has led
}

func (c *Client) noteLeader(group, addr string) {
	if c.opts.Insist == 0 || addr == "" {
		return
	}
	l := &c.leaders
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now == nil {
		l.now, l.led = map[string]string{}, map[string]string{}
	}
	l.now[group], l.led[addr] = addr, group
}

// of returns who leads the broker group that addr has led, "" if it has led none, and how many groups there are.
func (l *leaders) of(addr string) (leader string, groups int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now[l.led[addr]], len(l.now)
}

// LeaderNow returns the address of the latest known leader of the broker group that addr has led, or addr if there is
// none. After a request that was retried at a new leader, that is the member that answered.
func (c *Client) LeaderNow(addr string) string {
	leader, _ := c.leaders.of(addr)
	return cmp.Or(leader, addr)
}

// followLeader calls ask with addr. If the client insists and that is the leader of a broker group which does not
// answer, the next one is asked, too. With more groups than one this takes half of the time at most: the others need
// some.
func followLeader(ctx context.Context, c *Client, addr string,
	ask func(ctx context.Context, addr string) (*remoting.Command, error)) (resp *remoting.Command, err error) {
	if c.opts.Insist == 0 {
		return ask(ctx, addr)
	}
	leader, groups := c.leaders.of(addr)
	if leader == "" {
		return ask(ctx, addr)
	}

	left := c.opts.Insist
	if end, ok := ctx.Deadline(); ok {
		left = min(left, time.Until(end))
	}
	if groups > 1 {
		left /= 2
	}
	ctx, cancel := context.WithTimeout(ctx, left)
	defer cancel()

	var past attempts
	err = insist(ctx, func() error {
		attempt, cancel := context.WithTimeout(ctx, min(c.opts.Timeout, left/2))
		defer cancel()
		if resp, err = ask(attempt, leader); err != nil && !answered(err) {
			past.failed(err)
			_, _ = c.Admin().Cluster(ctx, "") // which notes the leaders
			leader, _ = c.leaders.of(addr)
		}
		return err
	}, answered)
	return resp, past.outcome(err)
}

// answered reports whether another leader would say the same.
func answered(err error) bool {
	var answer *ResponseError
	if errors.As(err, &answer) {
		return answer.Code != protocol.ServiceNotAvailable
	}
	return final(err) || errors.Is(err, remoting.ErrUnencodable) || errors.Is(err, remoting.ErrFrameSize)
}

// repeatable are the requests about a broker group, not about one of its members, that do no harm when they are done
// twice.
var repeatable = map[int32]bool{
	protocol.CodeQueryMessage: true, protocol.CodeViewMessageByID: true, protocol.CodeQueryConsumeQueue: true,
	protocol.CodeQueryConsumerOffset: true, protocol.CodeUpdateConsumerOffset: true, protocol.CodeInvokeBrokerToResetOffset: true,
	protocol.CodeGetMaxOffset: true, protocol.CodeGetMinOffset: true, protocol.CodeSearchOffsetByTimestamp: true,
	protocol.CodeGetAllConsumerOffset: true, protocol.CodeGetAllDelayOffset: true, protocol.CodeGetConsumeStats: true, protocol.CodeGetBrokerConsumeStats: true,

	protocol.CodeGetAllTopicConfig: true, protocol.CodeGetTopicConfig: true, protocol.CodeGetTopicStatsInfo: true, protocol.CodeGetSystemTopicListFromBroker: true,
	protocol.CodeUpdateAndCreateTopic: true, protocol.CodeUpdateAndCreateTopicList: true, protocol.CodeDeleteTopicInBroker: true,
	protocol.CodeGetAllSubscriptionGroupConfig: true, protocol.CodeGetSubscriptionGroupConfig: true, protocol.CodeQueryTopicConsumeByWho: true,
	protocol.CodeUpdateAndCreateSubscriptionGroup: true, protocol.CodeUpdateAndCreateSubscriptionGroupList: true, protocol.CodeDeleteSubscriptionGroup: true,
	protocol.CodeGetConsumerListByGroup: true, protocol.CodeGetConsumerConnectionList: true, protocol.CodeGetProducerConnectionList: true,
	protocol.CodeGetConsumerRunningInfo: true, protocol.CodeSetMessageRequestMode: true, protocol.CodeUpdateBrokerConfig: true,
	loss.CodeOfTopic: true, loss.CodeOfBrokerGroup: true, protocol.CodeGetGroupInstances: true,

	protocol.CodeAuthCreateUser: true, protocol.CodeAuthUpdateUser: true, protocol.CodeAuthDeleteUser: true,
	protocol.CodeAuthGetUser: true, protocol.CodeAuthListUser: true,
	protocol.CodeAuthCreateACL: true, protocol.CodeAuthUpdateACL: true, protocol.CodeAuthDeleteACL: true,
	protocol.CodeAuthGetACL: true, protocol.CodeAuthListACL: true,
	protocol.CodeUpdateAndCreateACLConfig: true, protocol.CodeGetBrokerClusterACLConfig: true,
}
