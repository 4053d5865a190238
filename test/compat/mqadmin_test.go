package compat

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

var mqadminAll = flag.Bool("mqadmin-all", false, "TestMQAdminBesideOurs also runs every option, mqadmin 4.9.8, and leader changes")

// TestMQAdminBesideOurs compares RocketMQ's mqadmin with ours: their options, and what they print.
func TestMQAdminBesideOurs(t *testing.T) {
	t.Parallel()
	requireClient(t, "java-5.5.1")
	reserveJVMs(t, 1)
	c := newOwnCluster(t, clusterOptions{})
	stock := &stockAdmin{t: t, cluster: &c.cluster, version: "5.5.1"}
	compareOptions(t, c, stock)
	names := mqadminNames(t, c)
	for line := range strings.Lines(besides) {
		compareOutputs(t, c, stock, names.Replace(line))
	}
	if !*mqadminAll {
		return
	}
	for line := range strings.Lines(moreBesides) {
		compareOutputs(t, c, stock, names.Replace(line))
	}
	if out := c.mqadmin(strings.Fields(names.Replace("printMsg -t %LMQ%light -l SENT"))); !strings.Contains(out, "MSGID: light-id") {
		t.Errorf("printMsg -l: %s", out)
	}
	requireClient(t, "java-4.9.8")
	old := &stockAdmin{t: t, cluster: &c.cluster, version: "4.9.8"}
	known := old.options()
	for line := range strings.Lines(besides) {
		words := strings.Fields(line)
		unknown := func(word string) bool { _, ok := known[words[0]][word]; return word[0] == '-' && !ok }
		if !slices.ContainsFunc(append(words, "-n"), unknown) && !slices.Contains(otherIn4, words[0]) {
			compareOutputs(t, c, old, names.Replace(line))
		}
	}

	first := c.node(0)
	checkConclusions(t, c, stock, names, true)
	c.kill(first)
	c.node(0)
	checkConclusions(t, c, stock, names, false)
	c.start(first)
	checkConclusions(t, c, stock, names, true)
}

// otherIn4 are the commands for which mqadmin 4.x prints other columns or lines than 5.x.
var otherIn4 = []string{"clusterList", "topicStatus", "getConsumerConfig", "consumerProgress", "topicRoute", "updateTopic"}

// stockOption is an option of RocketMQ's mqadmin.
type stockOption struct {
	long     string
	hasValue bool
}

// options returns the options of each command by their short names, such as -t.
func (a *stockAdmin) options() map[string]map[string]stockOption {
	all := map[string]map[string]stockOption{}
	for line := range strings.Lines(a.run([]string{"options"})) {
		f := strings.Fields(line)
		if all[f[0]] == nil {
			all[f[0]] = map[string]stockOption{}
		}
		all[f[0]]["-"+strings.Replace(f[1], "null", "-"+f[2], 1)] = stockOption{"--" + f[2], f[3] == "true"}
	}
	return all
}

// compareOptions checks that each of our commands has exactly RocketMQ's options, and that some line runs each.
func compareOptions(t *testing.T, c *ownCluster, stock *stockAdmin) {
	all := stock.options()
	commands := regexp.MustCompile(`(?m)^   (\w+) `).FindAllStringSubmatch(c.raftmq("mqadmin", "help"), -1)
	if len(commands) == 0 {
		t.Fatal("mqadmin help lists no commands")
	}
	for _, m := range commands {
		command, help := m[1], c.raftmq("mqadmin", "help", m[1])
		ours := map[string]bool{} // whether it takes a value
		for _, o := range regexp.MustCompile(`(-[\w-]+)( [A-Z])?`).FindAllStringSubmatch(strings.Split(help, "\n")[1], -1) {
			ours[o[1]] = o[2] != ""
			if _, ok := all[command][o[1]]; !ok && o[1] != "--dry-run" {
				t.Errorf("RocketMQ has no %s %s", command, o[1])
			}
		}
		for short, o := range all[command] {
			hasValue, has := ours[short]
			run := regexp.MustCompile(`(?m)^` + command + ` (.* )?(` + short + `|` + o.long + `)\b`)
			switch {
			case strings.Contains(help, short+", "+o.long+" is not supported: "):
			case !has || hasValue != o.hasValue || (short != o.long && !strings.Contains(help, short+", "+o.long+"\n")):
				t.Errorf("RocketMQ has %s %s %+v, and we have\n%s", command, short, o, help)
			case short != "-n" && !run.MatchString(besides+"\n"+moreBesides) && !regexp.MustCompile(notRun).MatchString(command+" "+short):
				t.Errorf("no line runs %s %s", command, short)
			}
		}
	}
}

// compareOutputs runs a command line with both tools until their outputs agree. Counters and offsets may change between
// two runs, and mqadmin has no setting for its timeout of 5 s.
func compareOutputs(t *testing.T, c *ownCluster, stock *stockAdmin, line string) {
	t.Helper()
	words := strings.Fields(line)
	as := func(side string, run func([]string) string) string {
		return strings.NewReplacer("of-raftmq", "SIDE", "of-apache", "SIDE").Replace(run(strings.Fields(strings.ReplaceAll(line, "SIDE", side))))
	}
	missing := !strings.Contains(line, "SIDE") // the other deletions are those of GONE
	runOurs := func(words []string) string {
		out := c.mqadmin(words)
		if missing {
			out = withoutWarning(words, out)
		}
		missing = true // if the line is repeated
		return out
	}
	err := poll(t.Context(), catchUp, func() error {
		ours, theirs := as("of-raftmq", runOurs), as("of-apache", stock.run)
		same := func() bool { return slices.Equal(comparable(words[0], theirs), comparable(words[0], ours)) }
		if !same() {
			ours = as("of-raftmq", runOurs)
		}
		stock.keep(words, ours, theirs)
		if !same() {
			return fmt.Errorf("%s differs\n%s\n--- ours\n%s", stock.version, theirs, ours)
		}
		return nil
	})
	if err != nil {
		t.Fatalf("%v: %v", words, err)
	}
}

// withoutWarning removes the line that ours must print first when it deletes a name that does not exist. If that line
// is absent, it adds one that fails the comparison.
func withoutWarning(words []string, out string) string {
	kind := map[string]string{"deleteTopic": "Topic", "deleteSubGroup": "Group", "deleteUser": "User"}[words[0]]
	if kind == "" {
		return out
	}
	name := words[1+slices.Index(words, "-"+strings.ToLower(kind[:1]))]
	warning := regexp.MustCompile(`^warning: ` + kind + ":" + regexp.QuoteMeta(name) + ` does not exist(; did you mean \S+\?)?\n`)
	if !warning.MatchString(out) {
		return "no warning that " + name + " does not exist\n" + out
	}
	return warning.ReplaceAllString(out, "")
}

// checkConclusions checks both tools. RocketMQ's looks an offset message ID up only at the member that stored it.
func checkConclusions(t *testing.T, c *ownCluster, stock *stockAdmin, names *strings.Replacer, storeHostRuns bool) {
	t.Helper()
	for line, want := range conclusions {
		tools := map[string]func([]string) string{"ours": c.mqadmin}
		if storeHostRuns || !strings.Contains(line, "OFFSETID") {
			tools[stock.version] = stock.run
		}
		for name, run := range tools {
			eventually(t, catchUp, func() error {
				if out := run(strings.Fields(names.Replace(line))); !strings.Contains(out, names.Replace(want)) {
					return fmt.Errorf("%s, %s: want %q\n%s", line, name, want, out)
				}
				return nil
			})
		}
	}
}

// mqadmin runs a command with ours, and returns what it prints.
func (c *ownCluster) mqadmin(words []string) string {
	cmd := exec.CommandContext(c.t.Context(), c.binary, append([]string{"mqadmin"}, append(slices.Clone(words), "-n", c.namesrv[0])...)...)
	cmd.Dir = c.t.TempDir() // some write files
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out) + "\n" + err.Error()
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
		a.in = nil
		if a.why.Len() > 0 || a.out.Err() != nil {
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

var (
	emptyList = regexp.MustCompile(`\[\s+\]`)
	javaMap   = regexp.MustCompile(`\{\w+=[^{}\n]*\}`)
)

// comparable are the lines of an output without what changes, and without the further names under which routes show
// followers; sorted, as the order of some is that of a hash table.
func comparable(command, out string) (lines []string) {
	for _, d := range differences {
		if slices.Contains(strings.Fields(d.commands), command) {
			out = regexp.MustCompile("(?m)"+d.pattern).ReplaceAllString(out, "")
		}
	}
	out = strings.NewReplacer(`{"result":{`, "", `],"`, "\n\"", "]}}", "").Replace(out) // a line for each client of allocateMQ
	out = strings.ReplaceAll(out, "]MessageTrack", "]\nMessageTrack")
	out = javaMap.ReplaceAllStringFunc(out, func(entries string) string {
		return fmt.Sprint(slices.Sorted(strings.SplitSeq(strings.Trim(entries, "{}"), ", ")))
	})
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

func TestMQAdminDifferencesAreDocumented(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "commands.md"))
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| (`[^|]+) \\|").FindAllSubmatch(page, -1) {
		for _, name := range regexp.MustCompile("`(\\w+)`").FindAllSubmatch(row[1], -1) {
			all[string(name[1])] = true
		}
	}
	for _, d := range differences {
		for _, command := range strings.Fields(d.commands) {
			if !all[command] {
				t.Errorf("the table in docs/commands.md lacks %s", command)
			}
		}
	}
}

// mqadminNames makes what the commands are about: two messages in a topic that an online group has consumed.
func mqadminNames(t *testing.T, c *ownCluster) *strings.Replacer {
	t.Helper()
	topic, group, other, dir := c.newTopic(t, 2), unique(t, "g"), unique(t, "other"), t.TempDir()
	s := &sink{}
	c.startConsumer(t, group, topic, "*", s, fromFirst()) // else it skips a message that is stored while it looks for the end of the queue
	producers, sentTopic := unique(t, "producers"), c.newTopic(t, 2)
	sender := c.newProducer(t, producer.WithGroupName(producers), producer.WithQueueSelector(producer.NewManualQueueSelector()))
	var between int64 // a time after the first message, and not after the second
	var first *primitive.SendResult
	for i, tag := range []string{"TagA", "TagB"} {
		queue := primitive.MessageQueue{Topic: topic, BrokerName: "RaftNode00", QueueId: 0}
		m := primitive.NewMessage(topic, []byte("正文 of "+tag)).WithTag(tag).WithKeys([]string{fmt.Sprint("key-", i+1), "both"})
		m.WithProperty("UNIQ_KEY", "id-of-"+tag) // RocketMQ's tool would take a hexadecimal one for an address, and dial it
		m.Queue = &queue
		sent, err := sender.SendSync(t.Context(), m)
		if err != nil {
			t.Fatal(err)
		}
		if first == nil {
			first, between = sent, time.Now().UnixMilli()+10
			eventually(t, settle, func() error {
				if time.Now().UnixMilli() <= between {
					return errors.New("the clock stands still")
				}
				return nil
			})
		}
	}
	s.waitBodies(t, catchUp, []string{"正文 of TagA", "正文 of TagB"})
	eventually(t, catchUp, func() error { // its consumer commits every few seconds
		if out := c.raftmq("mqadmin", "consumerProgress", "-g", group, "-n", c.namesrv[0]); !strings.Contains(out, "Consume Diff Total: 0") {
			return errors.New(out)
		}
		return nil
	})
	c.raftmq("mqadmin", "updateSubGroup", "-c", "DefaultCluster", "-g", other, "-n", c.namesrv[0])
	light := primitive.NewMessage(sentTopic, []byte("正文")).WithTag("TagA").WithKeys([]string{"key"})
	light.WithProperty("UNIQ_KEY", "light-id")
	light.WithProperty("INNER_MULTI_DISPATCH", "%LMQ%light")
	light.Queue = &primitive.MessageQueue{Topic: sentTopic, BrokerName: "RaftNode00"}
	if _, err := sender.SendSync(t.Context(), light); err != nil {
		t.Fatal(err)
	}
	traced := strings.Fields(c.raftmq("mqadmin", "sendMessage", "-t", sentTopic, "-p", "traced", "-m", "true", "-n", c.namesrv[0]))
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
		"TRACE_TOPIC", "TRACE_TOPIC", // a name, not a placeholder
		"TOPICS", file("topics.json", `[{"topicName":"`+unique(t, "listed")+`","readQueueNums":2,"writeQueueNums":2,"perm":6}]`),
		"GROUPS", file("groups.json", `[{"groupName":"`+unique(t, "listed")+`"}]`),
		"TOPIC", topic, "GROUP", group, "OTHER", other, "CLIENT", client, "BROKER", "RaftNode00", "LEADER", addrs["0"], "FOLLOWER", addrs["1"],
		"PRODUCERS", producers, "TRACED", traced[len(traced)-1], "BETWEEN", fmt.Sprint(between), "LATER", fmt.Sprint(time.Now().UnixMilli()),
		"OFFSETID", first.OffsetMsgID, "UNIQUEID", first.MsgID, "SENT", sentTopic, "GONE", unique(t, "gone"), "FOLDER", dir)
}
