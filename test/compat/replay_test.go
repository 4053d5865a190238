package compat

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

const (
	// Every second message has replayTag, and the consumers select those.
	replayMessages = 1600
	replayTag      = "wanted"
	// A consumer pauses after replayPause messages until the leader is killed. With what it prefetches, that is less than
	// any one broker group has for it.
	replayPause = 100
	compatV5    = "../../scripts/compat-v5.sh"
)

// TestReplayFromTheBucket has stock consumers read a topic that is only in the bucket while a leader is killed, and
// tools find a message there. COMPAT_TIER has the lines of a tier block; TestStockClientsReplay in test/s3 starts a
// server and sets it. With COMPAT_JAVA, the Java clients, their mqadmin and a gRPC consumer join the Go client.
func TestReplayFromTheBucket(t *testing.T) {
	bucket, java := os.Getenv("COMPAT_TIER"), strings.Fields(os.Getenv("COMPAT_JAVA"))
	if bucket == "" {
		t.Skip("needs COMPAT_TIER")
	}
	for _, version := range java {
		requireClient(t, "java-"+version)
	}
	c := newOwnCluster(t, clusterOptions{sharedGroups: 1, credentials: true,
		top: fmt.Sprintf("tier {\n%s\ninterval = \"1s\"\nlocal_retention = \"1s\"\n}", bucket)})
	topic := c.newTopic(t, 2)
	want, sought := c.sendTagged(t, topic)
	c.awaitOnlyInBucket(t)

	leader := c.leaderOf("RaftNode00")
	nodes := c.nodes()
	survivor := nodes[slices.IndexFunc(nodes, func(n ownNode) bool { return n.Admin != "" && n.ID != leader.ID })]
	killed, sinks := make(chan struct{}), map[string]*sink{}
	resume := sync.OnceFunc(func() { close(killed) })
	defer resume()
	for _, version := range java {
		sinks["java-"+version] = c.replayWithJava(t, version, topic, killed)
	}
	if len(java) > 0 {
		sinks["gRPC"] = c.replayWithGRPC(t, survivor, topic, killed)
	}
	sinks["go"] = c.replayWithGo(t, topic, killed)
	for name, s := range sinks {
		eventually(t, catchUp, func() error {
			if s.count() < replayPause {
				return fmt.Errorf("%s has only %d messages", name, s.count())
			}
			return nil
		})
	}
	c.kill(leader)
	resume()
	if len(java) == 0 { // spares the short variant the 30 s until the client's next route poll
		c.launch(leader)
	}
	for name, s := range sinks {
		eventually(t, catchUp, func() error { return sameBodies(distinct(s.deliveries()), want) })
		t.Logf("%s got all %d messages, in %d deliveries", name, len(want), s.count())
	}

	key := "key-" + strconv.Itoa(replayMessages/2)
	for _, version := range java {
		tool := &stockAdmin{t: t, cluster: &c.cluster, version: version}
		eventually(t, catchUp, func() error { return containsID(tool.run([]string{"queryMsgByKey", "-t", topic, "-k", key}), sought) })
	}
	eventually(t, settle, func() error {
		found, err := c.get(survivor, "/v1/groups/"+groupOf(sought.MessageQueue.BrokerName)+"/topics/"+topic+"/messages?key="+key)
		return errors.Join(err, containsID(string(found), sought))
	})
	eventually(t, settle, func() error {
		out, err := runRaftmqAs(t.Context(), c.operator, "tier", "verify", "--dir", c.dir)
		t.Log(out)
		return err
	})
}

func containsID(output string, m *primitive.SendResult) error {
	if !strings.Contains(output, m.MsgID) {
		return fmt.Errorf("message %s is not in: %s", m.MsgID, output)
	}
	return nil
}

// groupOf returns the broker group of a broker name, which may be a follower alias.
func groupOf(brokerName string) string {
	group, _, _ := strings.Cut(strings.TrimPrefix(brokerName, "~"), "~")
	return group
}

// distinct removes repeated bodies. A consumer may get a message again after a fail-over.
func distinct(all []delivery) []delivery {
	slices.SortFunc(all, func(a, b delivery) int { return strings.Compare(a.body, b.body) })
	return slices.CompactFunc(all, func(a, b delivery) bool { return a.body == b.body })
}

// sendTagged returns the bodies that have replayTag, and the result for the message in the middle. Message n has the
// key "key-n".
func (c *ownCluster) sendTagged(t *testing.T, topic string) (tagged []string, middle *primitive.SendResult) {
	const senders = 8
	producer, all := c.newProducer(t), bodies(strings.Repeat("x", 500), replayMessages)
	isTagged := func(n int) bool { return n/senders%2 == 0 }
	results := make([]*primitive.SendResult, len(all))
	var sending sync.WaitGroup
	for first := range senders {
		sending.Go(func() {
			for n := first; n < len(all); n += senders {
				m := primitive.NewMessage(topic, []byte(all[n])).WithKeys([]string{"key-" + strconv.Itoa(n)}).WithTag("other")
				if isTagged(n) {
					m.WithTag(replayTag)
				}
				err := poll(t.Context(), settle, func() (err error) { results[n], err = producer.SendSync(t.Context(), m); return err })
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	sending.Wait()
	if t.Failed() {
		t.FailNow()
	}
	for n, body := range all {
		if isTagged(n) {
			tagged = append(tagged, body)
		}
	}
	return tagged, results[replayMessages/2]
}

// memberView is a member as GET /v1/nodes shows it.
type memberView struct {
	Group, Node, Role string
	FirstIndex        uint64 `json:"first_index"`
	CommitIndex       uint64 `json:"commit_index"`
}

// members returns the six members of a cluster with one shared group.
func (c *ownCluster) members() (all []memberView) {
	c.t.Helper()
	via := c.node(0)
	eventually(c.t, settle, func() error {
		var view struct{ Members []memberView }
		body, err := c.get(via, "/v1/nodes")
		if err = errors.Join(err, json.Unmarshal(body, &view)); err == nil && len(view.Members) != 6 {
			err = fmt.Errorf("not all members answer: %+v", view.Members)
		}
		all = view.Members
		return err
	})
	return all
}

func (c *ownCluster) leaderOf(group string) (leader ownNode) {
	c.t.Helper()
	eventually(c.t, settle, func() error {
		nodes := c.nodes()
		i := slices.IndexFunc(nodes, func(n ownNode) bool { return n.Group == group && n.Role == "leader" })
		if i < 0 {
			return fmt.Errorf("%s has no leader: %+v", group, nodes)
		}
		leader = nodes[i]
		return nil
	})
	return leader
}

// awaitOnlyInBucket waits until no member's log has an entry that is committed now.
func (c *ownCluster) awaitOnlyInBucket(t *testing.T) {
	committed := map[string]uint64{}
	for _, m := range c.members() {
		committed[m.Group] = max(committed[m.Group], m.CommitIndex)
	}
	for group := range committed { // an idle broker group makes no further snapshot point
		c.raftmq("raft", "boundary", "--group", group, "--dir", c.dir)
	}
	eventually(t, catchUp, func() error {
		for _, m := range c.members() {
			if m.FirstIndex <= committed[m.Group] {
				return fmt.Errorf("the log of %+v still has index %d", m, committed[m.Group])
			}
		}
		return nil
	})
	t.Log(c.raftmq("tier", "status", "--topics", "--dir", c.dir))
}

// get sends a request to an admin port as the console does.
func (c *ownCluster) get(n ownNode, path string) ([]byte, error) {
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+n.Admin+path, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("X-Access-Key", c.operator.user)
	r.Header.Set("X-Secret-Key", c.operator.password)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s %s", path, resp.Status, body)
	}
	return body, err
}

func (c *ownCluster) replayWithGo(t *testing.T, topic string, resume <-chan struct{}) *sink {
	s := &sink{}
	s.answer = func(context.Context, delivery) consumer.ConsumeResult {
		if s.count() >= replayPause {
			<-resume
		}
		return consumer.ConsumeSuccess
	}
	c.startConsumer(t, unique(t, "go"), topic, replayTag, s, fromFirst(), consumer.WithPullBatchSize(10), consumer.WithPullThresholdForQueue(10))
	return s
}

// startPiped starts a process that ends with the test.
func startPiped(t *testing.T, env []string, program string, args ...string) (in io.WriteCloser, out io.Reader) {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env, cmd.Stderr = env, os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	return in, out
}

func (c *ownCluster) replayWithJava(t *testing.T, version, topic string, resume <-chan struct{}) *sink {
	in, out := startPiped(t, c.javaEnvironment(t), compatJava, version, c.namesrvList(), "replay", unique(t, "java"), topic, replayTag, strconv.Itoa(replayPause))
	s := &sink{}
	go func() {
		<-resume
		in.Close()
	}()
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			s.record(delivery{body: lines.Text()})
		}
	}()
	return s
}

// replayWithGRPC drives a simple consumer of the Go client for gRPC. Package v5 describes the requests.
func (c *ownCluster) replayWithGRPC(t *testing.T, via ownNode, topic string, resume <-chan struct{}) *sink {
	if out, err := exec.Command(compatV5, "go", "build").CombinedOutput(); err != nil {
		t.Fatalf("build the gRPC client: %v\n%s", err, out)
	}
	group := unique(t, "grpc")
	c.mustRun(t, "group", "create", group)
	c.mustRun(t, "group", "reset", group, "--topic", topic, "--to", "first")
	host, port, _ := net.SplitHostPort(via.Admin)
	admin, _ := strconv.Atoi(port)
	// see writeGroup
	in, out := startPiped(t, append(os.Environ(), c.subscriber.variables("ROCKETMQ")...), compatV5, "go", net.JoinHostPort(host, strconv.Itoa(admin+2)))
	type answer struct {
		Error string
		Got   []struct {
			Ref  int
			Body string
		}
	}
	requests, answers := json.NewEncoder(in), json.NewDecoder(out)
	ask := func(request map[string]any) (a answer, running bool) {
		running = requests.Encode(request) == nil && answers.Decode(&a) == nil
		return a, running
	}
	eventually(t, settle, func() error {
		if a, running := ask(map[string]any{"do": "simple", "group": group, "topic": topic, "filter": replayTag, "wait": 1000}); !running || a.Error != "" {
			return fmt.Errorf("the gRPC consumer does not start: %s", a.Error)
		}
		return nil
	})
	s := &sink{}
	go func() {
		for running := true; running; { // what fails during the fail-over is delivered again
			var a answer
			a, running = ask(map[string]any{"do": "receive", "group": group, "most": 16, "lease": 15_000})
			for _, m := range a.Got {
				s.record(delivery{body: m.Body})
				ask(map[string]any{"do": "ack", "ref": m.Ref})
			}
			if s.count() >= replayPause {
				<-resume
			}
		}
	}()
	return s
}
