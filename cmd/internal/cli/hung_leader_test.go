package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// leaderCommands are those that need the leader of a broker group.
const leaderCommands = `topic describe T
topic create T --queues 4
topic delete T --yes
topic produce T -m x
group list
group describe G
group lag G
group reset G --to first --topic T
dlq list G
dlq export G
dlq resend G
user list
user create U --password-file DIR/password
user update U --disable
user delete U
acl list
acl allow U Pub Topic:T
acl deny U Pub Topic:T
acl delete U Topic:T
acl import DIR/plain_acl.yml
mqadmin updateBrokerConfig -c C -k fileReservedTime -v 72
mqadmin topicStatus -t T
mqadmin updateTopic -c C -t T
mqadmin updateTopicList -c C -f DIR/topics
mqadmin updateTopicPerm -c C -t T -p 6
mqadmin deleteTopic -c C -t T
mqadmin queryCq -t T -q 0 -i 0
mqadmin updateSubGroup -c C -g G
mqadmin updateSubGroupList -c C -f DIR/groups
mqadmin setConsumeMode -c C -t T -g G -m POP
mqadmin getConsumerConfig -g G
mqadmin deleteSubGroup -c C -g G
mqadmin consumerProgress -g G
mqadmin consumerConnection -g G
mqadmin consumerStatus -g G
mqadmin producerConnection -g G -t T
mqadmin resetOffsetByTime -g G -t T -s now
mqadmin skipAccumulatedMessage -g G -t T
mqadmin cloneGroupOffset -s G -d H -t T
mqadmin sendMessage -t T -p x
mqadmin consumeMessage -t T
mqadmin queryMsgByKey -t T -k K
mqadmin queryMsgByUniqueKey -t T -i I
mqadmin queryMsgTraceById -i I
mqadmin queryMsgByOffset -t T -b b0 -i 0 -o 0
mqadmin printMsg -t T
mqadmin printMsgByQueue -t T -a b0 -i 0
mqadmin checkMsgSendRT -t T -a 1
mqadmin exportMetadata -c C -f DIR
mqadmin exportConfigs -c C -f DIR
mqadmin exportMetrics -c C -f DIR
mqadmin createUser -c C -u U -p P
mqadmin updateUser -c C -u U -s disable
mqadmin deleteUser -c C -u U
mqadmin getUser -c C -u U
mqadmin listUser -c C
mqadmin createAcl -c C -s User:U -r Topic:T -a Pub -d Allow
mqadmin updateAcl -c C -s User:U -r Topic:T -a Pub -d Deny
mqadmin deleteAcl -c C -s User:U
mqadmin getAcl -c C -s User:U
mqadmin listAcl -c C
`

// otherCommands ask NameServers, each member about itself, or who is named by an address.
const otherCommands = `topic_list getNamesrvConfig updateNamesrvConfig updateKvConfig deleteKvConfig wipeWritePerm addWritePerm topicList topicRoute topicClusterList updateOrderConf updateStaticTopic allocateMQ
clusterList clusterRT brokerStatus getBrokerConfig cleanExpiredCQ cleanUnusedTopic deleteExpiredCommitLog haStatus getBrokerEpoch statsAll
brokerConsumeStats sendMsgStatus getSyncStateSet getControllerMetaData electMaster producer consumerStatus queryMsgById copyUser copyAcl`

// Commands ask the next leader if one does not answer.
func TestCommandsFollowTheLeader(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"topics": `[{"topicName":"T"}]`, "groups": `[{"groupName":"G"}]`, "password": "secret-enough",
		"plain_acl.yml": "accounts:\n- accessKey: shop\n  secretKey: secret-enough\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	quietSignals(t)
	tried := map[string]bool{}
	for line := range strings.Lines(strings.ReplaceAll(leaderCommands, "DIR", dir)) {
		words := strings.Fields(line)
		name := strings.Join(words[:2], " ")
		tried[name] = true
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runWithHungLeader(t, words) })
		})
	}
	for _, name := range namesOfCommands(t) {
		if !tried[name] {
			t.Errorf("%s is not among the lines of this test", name)
		}
	}
}

// namesOfCommands are the commands with a time to try and those of mqadmin, without otherCommands.
func namesOfCommands(t *testing.T) (names []string) {
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if f := c.Flags().Lookup("timeout"); f != nil && f.Usage == "how long to try" {
			names = append(names, strings.TrimPrefix(c.CommandPath(), "raftmq "))
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRoot(command.Environment{}))
	for line := range strings.Lines(raftmq(t, nil, "mqadmin", "help").Stdout) {
		if name, ok := strings.CutPrefix(line, "   "); ok {
			names = append(names, "mqadmin "+strings.Fields(name)[0])
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains(strings.Fields(otherCommands), strings.ReplaceAll(strings.TrimPrefix(name, "mqadmin "), " ", "_"))
	})
}

// runWithHungLeader runs a command in a cluster whose leader takes connections and does not answer. After a second
// there is another one.
func runWithHungLeader(t *testing.T, words []string) {
	began := time.Now()
	answer := func(r *remoting.Request) {
		leader := "hung:10911"
		if time.Since(began) > time.Second {
			leader = "next:10911"
		}
		resp := &remoting.Command{Body: []byte("{}"), Ext: protocol.Fields{{Key: "offset", Value: "0"}}}
		switch r.Code {
		case protocol.CodeGetBrokerClusterInfo:
			resp.Body = fmt.Appendf(nil, `{"brokerAddrTable":{"b0":{"brokerAddrs":{"0":"%s"},"brokerName":"b0","cluster":"C"}},"clusterAddrTable":{"C":["b0"]}}`, leader)
		case protocol.CodeGetRouteInfoByTopic:
			resp.Body = fmt.Appendf(nil, `{"brokerDatas":[{"brokerAddrs":{"0":"%s"},"brokerName":"b0","cluster":"C"}],"queueDatas":[{"brokerName":"b0","perm":6,"readQueueNums":1,"writeQueueNums":1}]}`, leader)
		case protocol.CodeGetAllTopicListFromNameServer:
			resp.Body = []byte(`{"topicList":["T"]}`)
		case protocol.CodeAuthListUser, protocol.CodeAuthListACL:
			resp.Body = []byte("[]")
		}
		r.Reply(resp)
	}
	var hung, next atomic.Int32
	said, err := runAmong(t, words, map[string]remoting.HandlerFunc{
		"ns:9876":    answer,
		"hung:10911": func(r *remoting.Request) { hung.Add(1); time.AfterFunc(time.Minute, r.Discard) },
		"next:10911": func(r *remoting.Request) { next.Add(1); answer(r) },
	})
	blamesHung := err != nil && strings.Contains(err.Error(), "hung")
	if took := time.Since(began); took > 5*time.Second || blamesHung || hung.Load() == 0 || next.Load() == 0 {
		t.Errorf("after %v, %d requests to the hung leader and %d to the next one: %v", took, hung.Load(), next.Load(), err)
	}
	if strings.Contains(said, "hung:10911") {
		t.Errorf("it names the former leader: %s", said)
	}
}

// runAmong runs a command in a bubble, where servers have the addresses. That of the NameServer is ns:9876.
func runAmong(t *testing.T, words []string, servers map[string]remoting.HandlerFunc) (output string, err error) {
	net := netsim.New()
	ctx, stop := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	defer serving.Wait()
	defer stop()
	for addr, serve := range servers {
		ln, err := net.Host(strings.Split(addr, ":")[0]).Listen(addr)
		if err != nil {
			t.Fatal(err)
		}
		serving.Go(func() { remoting.NewServer(remoting.ServerOptions{Handler: serve}).Serve(ctx, ln) })
	}
	var said strings.Builder
	err = Run(t.Context(), command.Environment{Args: append([]string{"raftmq"}, words...), Environ: []string{"NAMESRV_ADDR=ns:9876"},
		Stdin:  strings.NewReader("secret-enough\n"),
		Stdout: &said, Stderr: &said, Dial: net.Host("tool").Dial})
	return said.String(), err
}

// Only a topic that is not there is to be created: to create one that nobody may write to leaves it as it is.
func TestATopicThatTakesNoMessagesIsNotToBeCreated(t *testing.T) {
	quietSignals(t)
	for body, create := range map[string]bool{
		"": true,
		`{"brokerDatas":[{"brokerAddrs":{"0":"b0:10911"},"brokerName":"b0","cluster":"C"}],"queueDatas":[{"brokerName":"b0","perm":4,"readQueueNums":1,"writeQueueNums":1}]}`: false,
	} {
		synctest.Test(t, func(t *testing.T) {
			_, err := runAmong(t, strings.Fields("topic produce T -m x --timeout 1s"), map[string]remoting.HandlerFunc{"ns:9876": func(r *remoting.Request) {
				if body == "" {
					r.ReplyCode(protocol.TopicNotExist, "no route")
				} else {
					r.Reply(&remoting.Command{Body: []byte(body)})
				}
			}})
			if err == nil || strings.Contains(err.Error(), "topic create") != create {
				t.Errorf("route %q: %v", body, err)
			}
		})
	}
}

// quietSignals has the runtime's goroutine for signals begin outside of bubbles, for commands that listen to them.
func quietSignals(t *testing.T) {
	heard := make(chan os.Signal, 1)
	signal.Notify(heard, os.Interrupt)
	t.Cleanup(func() { signal.Stop(heard) })
}
