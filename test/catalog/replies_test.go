package catalog

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// startForReplies starts all broker groups, and lets each reach the others.
func (c *cluster) startForReplies() {
	c.Configure = func(o *broker.Options) {
		c.configureMember(o)
		o.Host.OtherGroups = func() (all []broker.OtherGroup) {
			for _, g := range c.groups {
				if g.name != o.Name {
					all = append(all, broker.OtherGroup{Name: g.name, Addresses: g.RaftAddresses(), Secret: simcluster.Secret(g.name)})
				}
			}
			return all
		}
	}
	c.start(c.groups...)
	c.run(15 * time.Second) // a new leader waits for every requester
}

// requester is a producer that receives replies.
type requester struct {
	*remoting.Client
	id      string
	replies chan string
}

func (c *cluster) connectRequester(id string, to ...*member) *requester {
	r := &requester{id: id, replies: make(chan string, 100)}
	r.Client = remoting.NewClient(remoting.ClientOptions{Dial: c.net.Host(simcluster.ClientHost).Dial, Handler: remoting.HandlerFunc(func(req *remoting.Request) {
		r.replies <- string(req.Body)
		req.ReplyCode(protocol.Success, "")
	})})
	data := protocol.HeartbeatData{ClientID: id, ProducerDataSet: []protocol.ProducerData{{GroupName: "askers"}}}
	for _, m := range to {
		_, err := r.Invoke(c.ctx, m.Address, &remoting.Command{Code: protocol.CodeHeartBeat, Body: data.Encode()})
		c.must(err)
	}
	return r
}

// reply sends one reply through a member, without a retry.
func (c *cluster) reply(through *member, to, body string) error {
	h := &protocol.SendMessageHeader{ProducerGroup: "service", Topic: clusterName + message.ReplyTopicPostfix, MaxReconsumeTimes: -1,
		Properties: "MSG_TYPE\x01reply\x02REPLY_TO_CLIENT\x01" + to + "\x02"}
	_, err := c.client.Invoke(c.ctx, through.Address, protocol.CodeSendReplyMessageV2, h, []byte(body))
	return err
}

// checkReply checks that a reply arrives once, and in time.
func (c *cluster) checkReply(through *member, to *requester, within time.Duration) {
	c.t.Helper()
	began, body := time.Now(), fmt.Sprint("through ", through.name)
	c.must(c.reply(through, to.id, body))
	took := time.Since(began)
	c.run(100 * time.Millisecond)
	if len(to.replies) != 1 || <-to.replies != body || took > within {
		c.t.Fatalf("the reply %s to %s took %v, or did not arrive exactly once", body, to.id, took)
	}
}

func TestAReplyReachesItsRequesterThroughAnyMember(t *testing.T) {
	simulate(t, []int{1, 3, 1, 3}, func(c *cluster) {
		c.startForReplies()
		for i, connected := range [][]*member{
			{c.groups[0].leader()}, {c.groups[1].members[0]}, {c.groups[1].members[1]}, {c.groups[2].leader(), c.groups[3].members[2]},
		} {
			r := c.connectRequester(fmt.Sprint("asker-", i%2), connected...) // each id moves to another broker group
			for _, g := range c.groups {
				for _, m := range g.members {
					c.checkReply(m, r, 200*time.Millisecond)
				}
			}
			c.must(r.Close())
			c.run(time.Second)
		}
		began := time.Now()
		if err := c.reply(c.groups[0].leader(), "nobody", "x"); !client.IsCode(err, protocol.SystemError) || time.Since(began) > 200*time.Millisecond {
			t.Errorf("a reply to nobody: %v after %v", err, time.Since(began))
		}
	})
}

func TestRepliesCrossBrokerGroupsDuringFailures(t *testing.T) {
	simulate(t, []int{1, 1, 3}, func(c *cluster) {
		c.startForReplies()
		through, target := c.groups[1].leader(), c.groups[2]
		c.groups[0].crash() // neither the catalog nor a third broker group is needed
		for range 3 {
			r := c.connectRequester("asker", target.members...)
			c.checkReply(through, r, 200*time.Millisecond)
			target.leader().crash()
			c.checkReply(through, r, 2*time.Second)
			c.must(r.Close())
			c.start(target)
		}
	})
}

// A client that retries must get its refusal at once from a broker group that cannot pass the reply on.
func TestAnOlderBrokerGroupGetsNoRelayedReply(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		c.groups[1].level = state.LevelProgress
		c.startForReplies()
		r := c.connectRequester("asker", c.groups[1].leader())
		defer r.Close()
		began := time.Now()
		if err := c.reply(c.groups[0].leader(), r.id, "x"); !client.IsCode(err, protocol.SystemError) || time.Since(began) > 200*time.Millisecond {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		c.checkReply(c.groups[1].leader(), r, 200*time.Millisecond)
	})
}

// A search would wait for dead machines, only to be refused by the others.
func TestNoRequesterIsSearchedWhileTheFeatureLevelIsHeld(t *testing.T) {
	simulate(t, []int{1}, func(c *cluster) {
		var searches atomic.Int32
		c.groups[0].level = state.LevelProgress
		c.Configure = func(o *broker.Options) {
			c.configureMember(o)
			o.Host.OtherGroups = func() []broker.OtherGroup {
				searches.Add(1)
				return nil
			}
		}
		c.start(c.groups...)
		c.run(15 * time.Second) // a new leader waits for every requester

		if err := c.reply(c.groups[0].leader(), "elsewhere", "x"); !client.IsCode(err, protocol.SystemError) || searches.Load() > 0 {
			t.Errorf("%v after %d searches", err, searches.Load())
		}
	})
}
