package compat

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/test/compat/internal/frame"
)

var static = flag.Bool("static", false, "run TestStreamsCountsAcrossAFailOver and TestStockClientsOnAStaticTopic")

// staticClient is the version of the Java client and of mqadmin in TestStockClientsOnAStaticTopic.
const staticClient = "5.5.1"

// wordCount is a running WordCount.java.
type wordCount struct {
	mu     sync.Mutex
	counts map[string]int // the last that it printed
}

var countLine = regexp.MustCompile(`\(key=(\S+), value=(\d+)\)`)

// buildWordCount compiles the job and returns its class path.
func buildWordCount(t *testing.T) string {
	dir := t.TempDir()
	list := filepath.Join(dir, "classpath")
	if out, err := exec.Command("mvn", "-q", "-B", "-f", "streams/pom.xml", "dependency:build-classpath", "-Dmdep.outputFile="+list).CombinedOutput(); err != nil {
		t.Fatalf("mvn: %v\n%s", err, out)
	}
	jars, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("javac", "-proc:none", "-cp", string(jars), "-d", dir,
		"streams/src/main/java/org/raftmq/compat/WordCount.java").CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	return dir + string(os.PathListSeparator) + string(jars)
}

func (c *ownCluster) startWordCount(classPath, job, source string) *wordCount {
	t, home := c.t, c.t.TempDir()
	command := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.home="+home, "-Djava.io.tmpdir="+home, "-cp", classPath,
		"org.raftmq.compat.WordCount", c.namesrvList(), job, source)
	command.Dir, command.Stderr = home, os.Stderr
	in, _ := command.StdinPipe() // these fail only after Start
	out, _ := command.StdoutPipe()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		command.Wait()
		stores, _ := filepath.Glob("/tmp/rocksdb/*_" + job + "_*") // Streams has no setting for this directory
		for _, store := range stores {
			os.RemoveAll(store)
		}
	})
	w := &wordCount{counts: map[string]int{}}
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if m := countLine.FindStringSubmatch(lines.Text()); m != nil {
				w.mu.Lock()
				w.counts[m[1]], _ = strconv.Atoi(m[2])
				w.mu.Unlock()
			}
		}
	}()
	return w
}

// differs returns an error unless each of the words has the count n.
func (w *wordCount) differs(words []string, n int) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, word := range words {
		if w.counts[word] != n {
			return fmt.Errorf("%s was counted %d times, want %d", word, w.counts[word], n)
		}
	}
	return nil
}

// sendWords stores one message in each of two broker groups. The topic de-duplicates the attempts.
func (c *ownCluster) sendWords(topic string, words []string) {
	for group := range 2 {
		send := frame.Header{Code: 10, Version: 401,
			ExtFields: fieldsOf("producerGroup", "words", "topic", topic, "defaultTopic", "TBW102", "defaultTopicQueueNums", 1,
				"queueId", 0, "sysFlag", 0, "bornTimestamp", time.Now().UnixMilli(), "flag", 0, "properties", fmt.Sprintf("UNIQ_KEY\x01%032X\x02", names.Add(1)))}
		eventually(c.t, settle, func() error {
			leaders := c.leaders(c.t)
			if len(leaders) != 2 {
				return fmt.Errorf("the leaders are %v", leaders)
			}
			answer, err := frame.Call(leaders[group], send, []byte(strings.Join(words, ",")))
			if err == nil && answer.Code != 0 {
				err = fmt.Errorf("send: %d %q", answer.Code, answer.Remark)
			}
			return err
		})
	}
}

// awaitJob sends new words until the job counts a whole set of them. Streams sends each word to its shuffle topic once,
// and skips it if that fails, as it does until the client has polled the route with the new leader.
func (c *ownCluster) awaitJob(w *wordCount, topic string) {
	began := time.Now()
	var probes [][]string
	eventually(c.t, catchUp, func() error {
		if slices.ContainsFunc(probes, func(words []string) bool { return w.differs(words, 2) == nil }) {
			return nil
		}
		if len(probes) > 0 {
			<-time.After(2 * time.Second) // so that the probes do not pile up
		}
		probes = append(probes, bodies(fmt.Sprint("probe", names.Add(1)), 32))
		c.sendWords(topic, probes[len(probes)-1])
		return w.differs(probes[len(probes)-1], 2)
	})
	c.t.Logf("the job counted a whole probe after %v", time.Since(began).Round(time.Second))
}

// staticQueues returns the number of messages of a static topic by broker group, and checks that each logical queue is
// listed once.
func (c *ownCluster) staticQueues(topic string) map[string]int {
	c.t.Helper()
	var queues []struct {
		Broker          string
		Queue, Messages int
		Logical         int `json:"static_queues"`
	}
	out := c.raftmq("topic", "describe", topic, "-o", "json", "-n", c.namesrvList())
	if err := json.Unmarshal([]byte(out), &queues); err != nil {
		c.t.Fatal(err)
	}
	messages, ids := map[string]int{}, map[int]bool{}
	for _, q := range queues {
		messages[q.Broker] += q.Messages
		ids[q.Queue] = true
	}
	if len(queues) == 0 || len(queues) != queues[0].Logical || len(ids) != len(queues) {
		c.t.Fatalf("topic %s has the queues %s", topic, out)
	}
	return messages
}

func (c *ownCluster) killLeaderOf(group string) {
	nodes := c.nodes()
	c.kill(nodes[slices.IndexFunc(nodes, func(n ownNode) bool { return n.Group == group && n.Role == "leader" })])
}

// TestStreamsCountsAcrossAFailOver runs a keyed job of RocketMQ Streams on two broker groups, whose leaders are killed
// in turn and stay down. Streams has no means to authenticate.
func TestStreamsCountsAcrossAFailOver(t *testing.T) {
	if !*static {
		t.Skip("-static is not set")
	}
	t.Parallel()
	classPath := buildWordCount(t)
	reserveJVMs(t, 1)
	c := newOwnCluster(t, clusterOptions{twoGroups: true})
	c.awaitStaticTopics()
	// Streams saves its state queue by queue, in the order of a HashSet, and stops at the first queue without state, such
	// as one of the source topic (RocketMQStore#persist). With these two names the source queues come last, so it saves
	// the state of all others.
	source, words, sent := c.newNamedTopic(t, "lines", 1), bodies("word", 40), 0
	job := c.startWordCount(classPath, "count", source)
	for _, group := range []string{"", "RaftNode00", "RaftNode01"} {
		if group != "" {
			c.killLeaderOf(group)
		}
		c.awaitJob(job, source)
		for range 5 {
			c.sendWords(source, words)
			sent += 2
		}
		eventually(t, catchUp, func() error { return job.differs(words, sent) })
	}
	c.awaitJob(job, source)
	if err := job.differs(words, sent); err != nil {
		t.Error(err)
	}
	list, own := c.raftmq("topic", "list", "-n", c.namesrvList()), 0
	t.Logf("each of %d words was counted %d times\n%s", len(words), sent, list)
	for line := range strings.Lines(list) {
		if topic := strings.Fields(line)[0]; strings.Contains(line, "(static)") {
			own++
			eventually(t, settle, func() error { // the job saves its state every 10 s
				if messages := c.staticQueues(topic); messages["RaftNode00"] == 0 || messages["RaftNode01"] == 0 {
					return fmt.Errorf("topic %s has the messages %v", topic, messages)
				}
				return nil
			})
		}
	}
	if own != 2 {
		t.Errorf("%d topics are static, want the job's shuffle topic and its state topic", own)
	}
}

// awaitStaticTopics waits until both broker groups of a new cluster accept static topics.
func (c *ownCluster) awaitStaticTopics() {
	topic := unique(c.t, "topic")
	eventually(c.t, settle, func() error {
		_, err := c.run(c.t.Context(), "mqadmin", "updateStaticTopic", "-b", "RaftNode00,RaftNode01", "-t", topic, "-qn", "2")
		return err
	})
	c.mustRun(c.t, "topic", "delete", topic, "--yes")
}

// TestStockClientsOnAStaticTopic has RocketMQ's mqadmin create a static topic. The Java client, which knows static
// topics, and the Go client, which does not, then read each other's messages in order across a fail-over. A KV entry
// survives the restart of the NameServer.
func TestStockClientsOnAStaticTopic(t *testing.T) {
	if !*static {
		t.Skip("-static is not set")
	}
	t.Parallel()
	requireClient(t, "java-"+staticClient)
	reserveJVMs(t, 2)
	c := newOwnCluster(t, clusterOptions{twoGroups: true, credentials: true})
	c.awaitStaticTopics()
	tool, topic := &stockAdmin{t: t, cluster: &c.cluster, version: staticClient}, unique(t, "topic")
	t.Cleanup(func() {
		mappings, _ := filepath.Glob("/tmp/" + topic + "-*") // the tool writes them
		for _, file := range mappings {
			os.Remove(file)
		}
	})
	mqadmin := func(line, want string) {
		t.Helper()
		var out string
		eventually(t, settle, func() error {
			if out = tool.run(strings.Fields(strings.ReplaceAll(line, "TOPIC", topic))); strings.Contains(out, "RemotingTimeoutException") {
				return errors.New(out) // the tool waits for 5 s, which a cold JVM can use up
			}
			return nil
		})
		t.Logf("mqadmin %s\n%s", line, out)
		if !strings.Contains(out, want) || strings.Contains(out, "Exception") != strings.HasPrefix(line, "remapping") {
			t.Fatalf("want %q", want)
		}
	}
	mqadmin("updateStaticTopic -b RaftNode00 -t TOPIC -qn 2", "new mapping")
	mqadmin("updateStaticTopic -b RaftNode00,RaftNode01 -t TOPIC -qn 6", "new mapping")
	mqadmin("remappingStaticTopic -b RaftNode01 -t TOPIC", "remapping a static topic between broker groups is not supported")
	mqadmin("updateKvConfig -s LMQ -k LMQ_CONNECT_NODES -v TOPIC", "success")

	l := &orderLedger{sent: map[string]int{}, consumed: map[string]map[string]int{"go": {}, "java": {}},
		queue: map[string]string{}, moved: map[string]bool{}, failed: map[string]int{}}
	stopGo, stopJava := c.startOrderedGo(topic, l), c.startOrderedJava(staticClient, topic, l)
	l.awaitFlow(t, "at first")
	c.killLeaderOf("RaftNode00")
	l.awaitFlow(t, "after the fail-over")
	stopGo()
	stopJava()
	l.awaitConsumed(t, l.sent)
	l.mu.Lock()
	if l.reordered > 0 {
		t.Errorf("%d messages were out of order", l.reordered)
	}
	l.mu.Unlock()
	if messages := c.staticQueues(topic); messages["RaftNode00"] == 0 || messages["RaftNode01"] == 0 {
		t.Errorf("the broker groups have the messages %v", messages)
	}
	mqadmin("topicStatus -t TOPIC", "__syslo__global__")

	c.restartNameServer()
	eventually(t, settle, func() error {
		answer, err := frame.Call(c.namesrv[0], frame.Header{Code: 101, Version: 401, ExtFields: fieldsOf("namespace", "LMQ", "key", "LMQ_CONNECT_NODES")}, nil)
		if err == nil && answer.Code == 22 {
			t.Fatal("the restarted NameServer calls the key unknown")
		}
		if err == nil && answer.ExtFields["value"] != topic {
			err = fmt.Errorf("get: %d %q %v", answer.Code, answer.Remark, answer.ExtFields)
		}
		return err
	})
}

func (c *ownCluster) restartNameServer() {
	c.kill(ownNode{ID: "namesrv", Admin: c.namesrv[0], Client: c.namesrv[0]})
	c.launch(ownNode{ID: "namesrv"})
}
