package cli

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A broker group that finds no leader keeps no other one from a change of users and rules, and nothing is said to be
// done that is not.
func TestALeaderlessGroupKeepsNoOtherFromAChange(t *testing.T) {
	for line, changes := range map[string]bool{
		"user list": false, "acl list": false, "user create U": false, // it looks first whether there is such a user
		"user update U --disable": true, "user delete U": true, "acl allow U Pub Topic:T": true, "acl delete U Topic:T": true,
	} {
		t.Run(line, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { changeBesideALeaderlessGroup(t, line, changes) })
		})
	}
}

func changeBesideALeaderlessGroup(t *testing.T, line string, changes bool) {
	var changed atomic.Int32
	table := ""
	for _, b := range []string{"b0", "b1"} {
		table += fmt.Sprintf(`,"%s":{"brokerAddrs":{"0":"%s:10911"},"brokerName":"%s","cluster":"C"}`, b, b, b)
	}
	_, err := runAmong(t, strings.Fields(line), map[string]remoting.HandlerFunc{
		"ns:9876": func(r *remoting.Request) {
			r.Reply(&remoting.Command{Body: []byte(`{"brokerAddrTable":{` + table[1:] + `},"clusterAddrTable":{"C":["b0","b1"]}}`)})
		},
		"b0:10911": func(r *remoting.Request) { r.ReplyCode(protocol.ServiceNotAvailable, "no leader") },
		"b1:10911": func(r *remoting.Request) {
			switch r.Code {
			case protocol.CodeAuthListUser, protocol.CodeAuthListACL:
				r.Reply(&remoting.Command{Body: []byte("[]")})
			case protocol.CodeAuthGetUser:
				r.Reply(&remoting.Command{})
			default:
				changed.Add(1)
				r.ReplyCode(protocol.Success, "")
			}
		},
	})
	said := err != nil && strings.Contains(err.Error(), "the change was applied to 1 of 2 broker groups")
	if err == nil || !strings.Contains(err.Error(), "b0") || strings.Contains(err.Error(), "b1") || said != changes || changed.Load() > 0 != changes {
		t.Errorf("%s: %d changes: %v", line, changed.Load(), err)
	}
}

// What a command shows without a broker group that is away looks like a whole answer: the lag of a consumer group, its
// dead letters, the topics.
func TestAnAnswerWithoutAGroupIsNotedAsSuch(t *testing.T) {
	quietSignals(t)
	for _, line := range []string{"topic list", "topic describe T", "group list", "group lag G", "dlq list G", "user list"} {
		for _, absent := range []string{"", "C/b1"} {
			synctest.Test(t, func(t *testing.T) {
				answer := func(r *remoting.Request) {
					resp := &remoting.Command{Body: []byte("{}"), Ext: protocol.Fields{{Key: "offset", Value: "0"}, {Key: protocol.AbsentGroupsField, Value: absent}}}
					switch r.Code {
					case protocol.CodeGetBrokerClusterInfo:
						resp.Body = []byte(`{"brokerAddrTable":{"b0":{"brokerAddrs":{"0":"b0:10911"},"brokerName":"b0","cluster":"C"}},"clusterAddrTable":{"C":["b0"]}}`)
					case protocol.CodeGetRouteInfoByTopic:
						resp.Body = []byte(`{"brokerDatas":[{"brokerAddrs":{"0":"b0:10911"},"brokerName":"b0","cluster":"C"}],"queueDatas":[{"brokerName":"b0","perm":6,"readQueueNums":1,"writeQueueNums":1}]}`)
					case protocol.CodeAuthListUser:
						resp.Body = []byte("[]")
					}
					r.Reply(resp)
				}
				said, err := runAmong(t, strings.Fields(line), map[string]remoting.HandlerFunc{"ns:9876": answer, "b0:10911": answer})
				if err != nil || strings.Contains(said, "without b1") != (absent != "") {
					t.Errorf("%s, absent is %q: %v, noted %q", line, absent, err, said)
				}
			})
		}
	}
}
