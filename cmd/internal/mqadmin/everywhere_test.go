package mqadmin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/client"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Commands that begin with these words change something, and these do it elsewhere than in every broker group.
var (
	changing  = []string{"update", "create", "delete", "set", "reset", "skip"}
	elsewhere = []string{"updateNamesrvConfig", "updateKvConfig", "deleteKvConfig", "updateOrderConf", "updateStaticTopic", "deleteExpiredCommitLog"}
)

// changes calls do with a line for every command that changes something in every broker group.
func changes(t *testing.T, do func(t *testing.T, name, line string)) {
	dir := t.TempDir()
	for name, list := range map[string]string{"topics": `[{"topicName":"T"}]`, "groups": `[{"groupName":"G"}]`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(list), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	lines := map[string]string{}
	for line := range strings.Lines(strings.ReplaceAll(`updateBrokerConfig -c C -k fileReservedTime -v 72
updateTopic -c C -t T -r 4 -w 4
updateTopicList -c C -f DIR/topics
updateTopicPerm -c C -t T -p 4
deleteTopic -c C -t T
updateSubGroup -c C -g G
updateSubGroupList -c C -f DIR/groups
setConsumeMode -c C -t T -g G -m POP
deleteSubGroup -c C -g G
resetOffsetByTime -g G -t T -s now
skipAccumulatedMessage -g G -t T
createUser -c C -u U -p P
updateUser -c C -u U -s disable
deleteUser -c C -u U
createAcl -c C -s User:U -r Topic:T -a Pub -d Allow
updateAcl -c C -s User:U -r Topic:T -a Pub -d Deny
deleteAcl -c C -s User:U
`, "DIR", dir)) {
		lines[strings.Fields(line)[0]] = line
	}
	for _, c := range commands {
		begins := func(word string) bool { return strings.HasPrefix(c.name, word) }
		if !slices.ContainsFunc(changing, begins) || slices.Contains(elsewhere, c.name) {
			continue
		}
		synctest.Test(t, func(t *testing.T) { do(t, c.name, lines[c.name]) })
	}
}

// A change of every broker group says which ones it has left out, whatever the command.
func TestEveryChangeNamesTheGroupsThatItLeavesOut(t *testing.T) {
	changes(t, func(t *testing.T, name, line string) {
		err := runAt(t, line, []string{"b0"}, "C/b1", func(string, *remoting.Request) bool { return true })
		if !errors.Is(err, client.ErrLeftOut) || !strings.Contains(err.Error(), "broker group b1") {
			t.Errorf("%s: %v", name, err)
		}
	})
}

// A change reaches every broker group that takes it, whatever another one says, and the error names only that one.
func TestEveryChangeGoesOnAfterAGroupThatRefuses(t *testing.T) {
	changes(t, func(t *testing.T, name, line string) {
		var mu sync.Mutex
		changed := map[string]bool{}
		err := runAt(t, line, []string{"b0", "b1"}, "", func(broker string, r *remoting.Request) bool {
			info, _ := protocol.Lookup(r.Code)
			if !slices.ContainsFunc([]string{"UPDATE_", "CREATE_", "DELETE_", "SET_", "RESET_"}, func(part string) bool { return strings.Contains(info.Name, part) }) {
				return true
			}
			mu.Lock()
			defer mu.Unlock()
			changed[broker] = true
			return broker != "b0"
		})
		if !changed["b1"] || err == nil || !strings.Contains(err.Error(), "b0:10911 answered code 16") || strings.Contains(err.Error(), "b1") {
			t.Errorf("%s: asked %v: %v", name, changed, err)
		}
	})
}

// What a member has counted that does not answer is missing from the sums, and that is said.
func TestTrafficOfAMemberThatIsSilentIsNotCountedAsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := runAt(t, "statsAll -t T", []string{"b0", "b1"}, "", func(broker string, r *remoting.Request) bool {
			if broker == "b1" && r.Code == protocol.CodeViewBrokerStatsData {
				time.Sleep(time.Minute)
			}
			return broker != "b0" || r.Code != protocol.CodeViewBrokerStatsData // which has counted nothing
		})
		if err == nil || !strings.Contains(err.Error(), "b1:10911") || strings.Contains(err.Error(), "b0:10911") {
			t.Error(err)
		}
	})
}

// runAt runs a command in a cluster of some brokers, which agree to what agrees does, while other groups are absent.
func runAt(t *testing.T, line string, brokers []string, absent string, agrees func(broker string, r *remoting.Request) bool) error {
	return runAgainst(t, line, io.Discard, brokers, absent, func(broker string, r *remoting.Request, resp *remoting.Command) {
		if !agrees(broker, r) {
			*resp = remoting.Command{Code: 16, Remark: "not for you"}
		}
	})
}

// runAgainst is runAt with the command's output written to out. edit may change each response of a broker.
func runAgainst(t *testing.T, line string, out io.Writer, brokers []string, absent string,
	edit func(broker string, r *remoting.Request, resp *remoting.Command)) error {
	net := netsim.New()
	var table, datas, queues []string
	addrs := map[string]string{"ns": "ns:9876"}
	for _, b := range brokers {
		addrs[b] = b + ":10911"
		data := fmt.Sprintf(`{"brokerAddrs":{"0":"%s:10911"},"brokerName":"%s","cluster":"C"}`, b, b)
		table, datas = append(table, fmt.Sprintf("%q:%s", b, data)), append(datas, data)
		queues = append(queues, fmt.Sprintf(`{"brokerName":"%s","perm":6,"readQueueNums":1,"writeQueueNums":1}`, b))
	}
	answer := func(broker string, r *remoting.Request) {
		resp := &remoting.Command{Body: []byte("{}"), Ext: protocol.Fields{{Key: "offset", Value: "0"}}}
		switch r.Code {
		case protocol.CodeGetBrokerClusterInfo:
			resp.Body = fmt.Appendf(nil, `{"brokerAddrTable":{%s},"clusterAddrTable":{"C":["%s"]}}`, strings.Join(table, ","), strings.Join(brokers, `","`))
			resp.Ext = protocol.Fields{{Key: protocol.AbsentGroupsField, Value: absent}}
		case protocol.CodeGetAllTopicListFromNameServer:
			if len(brokers) > 0 {
				resp.Body = []byte(`{"topicList":["T"]}`)
			}
		case protocol.CodeGetRouteInfoByTopic:
			resp.Body = fmt.Appendf(nil, `{"brokerDatas":[%s],"queueDatas":[%s]}`, strings.Join(datas, ","), strings.Join(queues, ","))
		}
		if broker != "ns" {
			edit(broker, r, resp)
		}
		r.Reply(resp)
	}
	ctx, stop := context.WithCancel(t.Context())
	var servers sync.WaitGroup
	defer servers.Wait()
	defer stop()
	for host, addr := range addrs {
		ln, err := net.Host(host).Listen(addr)
		if err != nil {
			t.Fatal(err)
		}
		servers.Go(func() {
			remoting.NewServer(remoting.ServerOptions{Handler: remoting.HandlerFunc(func(r *remoting.Request) { answer(host, r) })}).Serve(ctx, ln)
		})
	}
	return Run(t.Context(), strings.Fields(line), out, out, func(_ string, do func(*client.Client) error) error {
		c, err := client.New(client.Options{NameServers: []string{"ns:9876"}, Dial: net.Host("tool").Dial})
		if err != nil {
			return err
		}
		defer c.Close()
		return do(c)
	})
}
