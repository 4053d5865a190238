package compat

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// mqadminVersions are the lines of RocketMQ whose mqadmin is held against ours.
var mqadminVersions = []string{"4.9.8", "5.5.0"}

// besides are commands that both run. The words in capitals stand for what the test made. Those that change something
// come last, and leave it as it is.
const besides = `clusterList
clusterList -m
brokerStatus -b LEADER
getBrokerConfig -b LEADER
getNamesrvConfig
topicList
topicList -c
topicRoute -t TOPIC
topicRoute -t TOPIC -l
topicStatus -t TOPIC
topicClusterList -t TOPIC
allocateMQ -t TOPIC -i 10.0.0.1,10.0.0.2,10.0.0.3
statsAll -t TOPIC
queryCq -t TOPIC -q 0 -i 0 -c 2 -b LEADER
queryCq -t TOPIC -q 0 -i 1 -c 1 -b LEADER -g GROUP
consumerProgress -g GROUP
consumerProgress -g GROUP -t TOPIC
consumerProgress -g GROUP -s true
consumerProgress
consumerConnection -g GROUP
consumerConnection -g GROUP -b LEADER
consumerStatus -g GROUP -i CLIENT
getConsumerConfig -g GROUP
producer -b LEADER
brokerConsumeStats -b LEADER
queryMsgById -i OFFSETID -t TOPIC
queryMsgById -i OFFSETID
queryMsgByKey -t TOPIC -k key-1
queryMsgByUniqueKey -t TOPIC -i UNIQUEID
queryMsgByOffset -t TOPIC -b BROKER -i 0 -o 0
printMsg -t TOPIC
printMsgByQueue -t TOPIC -a BROKER -i 0 -p true -d true -f true
consumeMessage -t TOPIC -b BROKER -i 0 -o 0 -c 2
haStatus -b LEADER
haStatus -b FOLLOWER
getBrokerEpoch -b BROKER
getControllerMetaData -a FOLLOWER
getSyncStateSet -a LEADER -b BROKER
updateKvConfig -s SPACE -k k -v v
deleteKvConfig -s SPACE -k k
updateOrderConf -t TOPIC -m put -v BROKER:2
updateOrderConf -t TOPIC -m get
updateOrderConf -t TOPIC -m delete
wipeWritePerm -b BROKER
addWritePerm -b BROKER
updateTopic -c DefaultCluster -t TOPIC -r 2 -w 2
updateTopicPerm -c DefaultCluster -t TOPIC -p 6
updateTopicList -c DefaultCluster -f TOPICS
updateSubGroup -c DefaultCluster -g GROUP
updateSubGroupList -c DefaultCluster -f GROUPS
setConsumeMode -c DefaultCluster -t TOPIC -g GROUP -m PULL
setConsumeMode -b LEADER -t TOPIC -g GROUP -m PULL -q 0
updateBrokerConfig -b LEADER -k fileReservedTime -v 72
updateNamesrvConfig -k listenPort -v 1
cleanExpiredCQ -b LEADER
cleanUnusedTopic -b LEADER
deleteExpiredCommitLog -b LEADER
cloneGroupOffset -s GROUP -d OTHER -t TOPIC
skipAccumulatedMessage -g OTHER -t TOPIC
resetOffsetByTime -g OTHER -t TOPIC -s now
resetOffsetByTime -g OTHER -t TOPIC -s now -b LEADER -q 0 -o 1
sendMessage -t SENT -p hello
checkMsgSendRT -t SENT -a 2
sendMsgStatus -b BROKER -c 1
exportMetadata -c DefaultCluster -f FOLDER
exportConfigs -c DefaultCluster -f FOLDER
exportMetrics -c DefaultCluster -f FOLDER
electMaster -a LEADER -b 0 -bn BROKER -c DefaultCluster
deleteSubGroup -c DefaultCluster -g GONE
deleteTopic -c DefaultCluster -t GONE`

// TestMQAdminBesideOurs holds what RocketMQ's mqadmin prints against what ours does, command by command. Where they
// differ, docs/mqadmin.md says why.
func TestMQAdminBesideOurs(t *testing.T) {
	t.Parallel()
	for _, version := range mqadminVersions {
		requireClient(t, "java-"+version)
	}
	reserveJVMs(t, 1) // the two take turns
	c := newOwnCluster(t, clusterOptions{})
	names := mqadminNames(t, c)
	var lines [][]string
	for line := range strings.Lines(besides) {
		words := strings.Fields(line)
		for i, word := range words {
			words[i] = names.Replace(word)
		}
		lines = append(lines, words)
	}
	explained := explainedCommands(t)
	var stock []*stockAdmin
	for _, version := range mqadminVersions {
		stock = append(stock, &stockAdmin{t: t, cluster: &c.cluster, version: version})
	}
	for _, words := range lines {
		// Counters and offsets may change between two programs' runs, so the outputs are compared until they agree. A
		// comparison may include the start of both JVMs, and mqadmin has no setting for its timeout of 5 s.
		err := poll(t.Context(), catchUp, func() error {
			ours, titled, outputs := c.mqadmin(words), false, ""
			for _, s := range stock {
				theirs := s.run(words)
				same := func() bool {
					return theirs == notKnown || explained[words[0]] || slices.Equal(comparable(theirs), comparable(ours))
				}
				if !same() {
					ours = c.mqadmin(words)
				}
				s.keep(words, ours, theirs)
				if !same() {
					return fmt.Errorf("%s differs, and docs/mqadmin.md does not say why\n%s\n--- ours\n%s", s.version, theirs, ours)
				}
				outputs += "--- " + s.version + "\n" + theirs + "\n"
				titled = titled || firstTitle(theirs) == firstTitle(ours)
			}
			if !titled {
				return fmt.Errorf("ours begins with other columns than both\n%s--- ours\n%s", outputs, ours)
			}
			return nil
		})
		if err != nil {
			t.Fatalf("%s: %v", strings.Join(words, " "), err)
		}
	}
}

// mqadmin runs a command with ours, and returns what it prints.
func (c *ownCluster) mqadmin(words []string) string {
	cmd := exec.CommandContext(c.t.Context(), c.binary, append([]string{"mqadmin"}, append(slices.Clone(words), "-n", c.namesrv[0])...)...)
	cmd.Dir = c.t.TempDir()    // some write files
	var stderr strings.Builder // warnings are not compared, as those of RocketMQ's tool are not
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return string(out) + stderr.String() + "\n" + err.Error()
	}
	return string(out)
}

// keep writes both outputs into the folder MQADMIN_OUT, if that is set.
func (a *stockAdmin) keep(words []string, ours, theirs string) {
	dir := os.Getenv("MQADMIN_OUT")
	if dir == "" {
		return
	}
	name := strings.ReplaceAll(strings.Join(words, "_"), "/", "_")
	if err := os.WriteFile(filepath.Join(dir, name[:min(len(name), 120)]+"."+a.version), []byte(theirs+"\n--- ours\n"+ours), 0o644); err != nil {
		a.t.Error(err)
	}
}

// firstTitle is the first line with the names of columns, "" if there is none.
func firstTitle(out string) string {
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, "#") {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

var compatJava = filepath.Join("..", "..", "scripts", "compat-java.sh")

// notKnown stands for what mqadmin printed where this line of RocketMQ does not have the command, or an option.
const notKnown = "not known"

// stockAdmin runs RocketMQ's mqadmin, as many commands as possible in one process: it ends that when it does not know
// an option.
type stockAdmin struct {
	t       *testing.T
	cluster *cluster
	version string
	in      io.Writer // nil: no process runs
	out     *bufio.Scanner
	why     bytes.Buffer
}

func (a *stockAdmin) start() {
	a.t.Helper()
	cmd := exec.CommandContext(a.t.Context(), compatJava, a.version, a.cluster.namesrv[0], "admin")
	in, err := cmd.StdinPipe()
	if err != nil {
		a.t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		a.t.Fatal(err)
	}
	cmd.Env, cmd.Stderr = a.cluster.javaEnvironment(a.t), &a.why
	if err := cmd.Start(); err != nil {
		a.t.Fatal(err)
	}
	a.in, a.out = in, bufio.NewScanner(out)
	a.out.Buffer(nil, 8<<20)
	a.t.Cleanup(func() {
		_ = in.Close() // it ends then
		_ = cmd.Wait()
	})
}

// run returns what a command prints.
func (a *stockAdmin) run(words []string) (text string) {
	a.t.Helper()
	if a.in == nil {
		a.start()
	}
	if _, err := io.WriteString(a.in, strings.Join(words, "\t")+"\n"); err != nil {
		a.t.Fatal(err)
	}
	if !a.out.Scan() {
		if a.in = nil; a.why.Len() > 0 || a.out.Err() != nil {
			a.t.Fatalf("mqadmin %s ended at %v: %v %s", a.version, words, a.out.Err(), a.why.Bytes())
		}
		return notKnown
	}
	if err := json.Unmarshal(a.out.Bytes(), &text); err != nil {
		a.t.Fatalf("%v in %q", err, a.out.Bytes())
	}
	if strings.HasPrefix(text, "The sub command") {
		return notKnown
	}
	return text
}

// changing is what differs from one moment to the next: times, rates, and ids of messages.
var changing = []struct {
	what *regexp.Regexp
	to   string
}{
	{regexp.MustCompile(`\b\d{4}-\d\d-\d\d[ #]\d\d:\d\d:\d\d([.,:]\d+)?`), "TIME"},
	{regexp.MustCompile(`\b\d{13}\b`), "TIME"},
	{regexp.MustCompile(`\b(\d+)\.(\d+)\.(\d+)\.(\d+)\b`), "$1-$2-$3-$4"}, // an address is no rate
	{regexp.MustCompile(`\b\d+\.\d+(E-?\d+)?\b`), "RATE"},
	{regexp.MustCompile(`\b\d+ms`), "RATE"},
	{regexp.MustCompile(`\b[0-9A-F]{32,}\b`), "ID"},
	{regexp.MustCompile(`\s+`), " "},
}

var emptyList = regexp.MustCompile(`\[\s+\]`)

// comparable are the lines of an output without what changes, and without the further names under which routes show
// followers; sorted, as the order of some is that of a hash table.
func comparable(out string) (lines []string) {
	out = emptyList.ReplaceAllString(strings.ReplaceAll(out, `": `, `":`), "[]") // as fastjson prints them
	for line := range strings.Lines(out) {
		for _, c := range changing {
			line = c.what.ReplaceAllString(line, c.to)
		}
		if line = strings.TrimSpace(line); line != "" && !strings.Contains(line, "~") {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return lines
}

// explainedCommands are those in the table of docs/mqadmin.md.
func explainedCommands(t *testing.T) map[string]bool {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "mqadmin.md"))
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| (`[^|]+) \\|").FindAllSubmatch(page, -1) {
		for _, name := range regexp.MustCompile("`(\\w+)`").FindAllSubmatch(row[1], -1) {
			all[string(name[1])] = true
		}
	}
	return all
}

// mqadminNames makes what the commands are about: two messages in a topic that an online group has consumed.
func mqadminNames(t *testing.T, c *ownCluster) *strings.Replacer {
	t.Helper()
	topic, group, other, dir := c.newTopic(t, 2), unique(t, "g"), unique(t, "other"), t.TempDir()
	s := &sink{}
	c.startConsumer(t, group, topic, "*", s, fromFirst()) // else it skips a message that is stored while it looks for the end of the queue
	producer := c.newProducer(t)
	var first *primitive.SendResult
	for i, tag := range []string{"TagA", "TagB"} {
		queue := primitive.MessageQueue{Topic: topic, BrokerName: "RaftNode00", QueueId: 0}
		m := primitive.NewMessage(topic, []byte("body of "+tag)).WithTag(tag).WithKeys([]string{fmt.Sprint("key-", i+1)})
		m.Queue = &queue
		sent, err := producer.SendSync(t.Context(), m)
		if err != nil {
			t.Fatal(err)
		}
		if first == nil {
			first = sent
		}
	}
	s.waitBodies(t, catchUp, []string{"body of TagA", "body of TagB"})
	eventually(t, catchUp, func() error { // its consumer commits every few seconds
		if out := c.raftmq("mqadmin", "consumerProgress", "-g", group, "-n", c.namesrv[0]); !strings.Contains(out, "Consume Diff Total: 0") {
			return errors.New(out)
		}
		return nil
	})
	c.raftmq("mqadmin", "updateSubGroup", "-c", "DefaultCluster", "-g", other, "-n", c.namesrv[0])
	addrs := c.waitRoute(t, topic, 2).Brokers[0].BrokerAddrs
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	client, _, _ := strings.Cut(strings.SplitAfterN(c.raftmq("mqadmin", "consumerConnection", "-g", group, "-n", c.namesrv[0]), "\n", 2)[1], " ")
	return strings.NewReplacer(
		"TOPICS", file("topics.json", `[{"topicName":"`+unique(t, "listed")+`","readQueueNums":2,"writeQueueNums":2,"perm":6}]`),
		"GROUPS", file("groups.json", `[{"groupName":"`+unique(t, "listed")+`"}]`),
		"TOPIC", topic, "GROUP", group, "OTHER", other, "CLIENT", client, "BROKER", "RaftNode00", "LEADER", addrs["0"], "FOLLOWER", addrs["1"],
		"OFFSETID", first.OffsetMsgID, "UNIQUEID", first.MsgID, "SENT", c.newTopic(t, 2), "GONE", unique(t, "gone"), "FOLDER", dir)
}
