package cli

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestOneBrokerGroupAlone: with --broker a command asks and changes nothing elsewhere, as the console does with the
// broker group that is chosen there.
func TestOneBrokerGroupAlone(t *testing.T) {
	quietSignals(t)
	var tried []string
	for _, line := range []string{"topic create T --queues 4", "topic produce T -m x", "group reset G --to first --topic T",
		"topic update T --perm r", "topic trim T --to last --yes", "topic consume T --timeout 1s",
		"dlq list G", "dlq export G", "dlq resend G --to topic", "dlq resend G", "message search T",
		"light list T", "light describe T/a", "light consume T/a --timeout 1s", "light delete T/a --yes"} {
		tried = append(tried, strings.Join(strings.Fields(line)[:2], " "))
		for _, broker := range []string{"b0", "b1", "", "b9"} {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				asked := map[string]bool{}
				answer := func(r *remoting.Request) {
					resp := &remoting.Command{Body: []byte("{}"), Ext: protocol.Fields{{Key: "offset", Value: "0"}, {Key: protocol.AbsentGroupsField, Value: "C/b2"}}}
					switch r.Code {
					case protocol.CodeGetBrokerClusterInfo:
						resp.Body = []byte(`{"brokerAddrTable":{"b0":{"brokerAddrs":{"0":"b0:10911"},"brokerName":"b0","cluster":"C"},"b1":{"brokerAddrs":{"0":"b1:10911"},"brokerName":"b1","cluster":"C"}},"clusterAddrTable":{"C":["b0","b1"]}}`)
					case protocol.CodeGetRouteInfoByTopic:
						resp.Body = []byte(`{"brokerDatas":[{"brokerAddrs":{"0":"b0:10911"},"brokerName":"b0","cluster":"C"},{"brokerAddrs":{"0":"b1:10911"},"brokerName":"b1","cluster":"C"}],` +
							`"queueDatas":[{"brokerName":"b0","perm":6,"readQueueNums":1,"writeQueueNums":1},{"brokerName":"b1","perm":6,"readQueueNums":1,"writeQueueNums":1}]}`)
					}
					r.Reply(resp)
				}
				at := func(name string) remoting.HandlerFunc {
					return func(r *remoting.Request) {
						mu.Lock()
						asked[name] = true
						mu.Unlock()
						answer(r)
					}
				}
				words := strings.Fields(line)
				if broker != "" {
					words = append(words, "--broker", broker)
				}
				said, err := runAmong(t, words, map[string]remoting.HandlerFunc{"ns:9876": answer, "b0:10911": at("b0"), "b1:10911": at("b1")})
				if broker == "b9" {
					if len(asked) > 0 || err == nil || !strings.Contains(err.Error(), "broker group b9") {
						t.Errorf("%q asked %v: %v", words, asked, err)
					}
					return
				}
				if broker != "" && (!asked[broker] || len(asked) != 1 || strings.Contains(said, "b2")) {
					t.Errorf("%q asked %v: %s", words, asked, said)
				}
				if broker == "" && len(asked) != 2 && words[1] != "produce" {
					t.Errorf("%q asked only %v", words, asked)
				}
			})
		}
	}
	for _, name := range commandsWith("broker") {
		if !slices.Contains(tried, name) {
			t.Errorf("%s is not among the lines of this test", name)
		}
	}
}

// What the console's form for a new topic asks for, topic create can say, too.
func TestATopicIsCreatedForAType(t *testing.T) {
	quietSignals(t)
	for kind, want := range map[string]string{"": "", "--type FIFO": "+message.type=FIFO", "--type LIFO": "refused"} {
		synctest.Test(t, func(t *testing.T) {
			said := "refused"
			_, err := runAmong(t, strings.Fields("topic create T "+kind), map[string]remoting.HandlerFunc{
				"ns:9876": func(r *remoting.Request) {
					r.Reply(&remoting.Command{Body: []byte(`{"brokerAddrTable":{"b0":{"brokerAddrs":{"0":"b0:10911"},"brokerName":"b0","cluster":"C"}}}`)})
				},
				"b0:10911": func(r *remoting.Request) {
					if r.Code == protocol.CodeGetTopicConfig {
						r.ReplyCode(protocol.TopicNotExist, "")
						return
					}
					said, _ = r.Ext.Get("attributes")
					r.ReplyCode(protocol.Success, "")
				},
			})
			if said != want || (err != nil) != (want == "refused") {
				t.Errorf("%q: attributes %q, want %q: %v", kind, said, want, err)
			}
		})
	}
}

// commandsWith are the commands that have a flag.
func commandsWith(flag string) (names []string) {
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Flags().Lookup(flag) != nil {
			names = append(names, strings.TrimPrefix(c.CommandPath(), "raftmq "))
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRoot(command.Environment{}))
	return names
}
