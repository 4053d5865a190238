package contract

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/test/simcluster"
)

const retries = 1

// creations has the command that creates each kind of topic. None uses g0, so that no message may stray there.
var creations = map[topicattr.Kind]string{
	topicattr.Normal:    "topic create TOPIC --groups g1,g2 --queues 2",
	topicattr.Ordered:   "topic create TOPIC --groups g1,g2 --queues 2 --type FIFO",
	topicattr.Priority:  "topic create TOPIC --groups g1,g2 --queues 2 --type PRIORITY",
	topicattr.Lite:      "topic create TOPIC --groups g1,g2 --queues 2 --type LITE",
	topicattr.Compacted: "topic create TOPIC --groups g1,g2 --queues 2 --compacted",
	topicattr.Static:    "mqadmin updateStaticTopic -t TOPIC -b g1,g2 -qn 4",
}

// checks has the test of each guarantee. If there is an event, it happens between run and then.
var checks = map[string]struct {
	run   func(*application)
	event func(cluster)
	then  func(*application)
}{
	"retry": {run: checkRetry}, "dead letter": {run: checkDeadLetter}, "resend": {run: checkResend}, "retention": {run: checkRetention},
	"loss event": {run: checkLossEvent}, "lag": {run: checkLag}, "reset": {run: checkReset}, "quota": {run: checkQuota},
	"order": {sendInOrder, restart, checkOrder}, "restore": {leaveBacklog, restore, checkRestore},
}

// All kinds of topics and consumers share a cluster and run at the same time, because virtual time is what costs CPU.
func TestGuarantees(t *testing.T) {
	for _, guarantee := range topicattr.Guarantees {
		t.Run(guarantee.Name, func(t *testing.T) {
			simulate(t, simcluster.Separate(1, 1, 1), func(c cluster) {
				all, check := newApplications(c), checks[guarantee.Name]
				together(all, (*application).create)
				all = slices.DeleteFunc(all, func(a *application) bool { return a.rules.Kind.Refusal(a.consumer) != "" })
				together(all, check.run)
				if check.event != nil {
					check.event(c)
					together(all, check.then)
				}
			})
		})
	}
}

func together(all []*application, run func(*application)) {
	var running sync.WaitGroup
	for _, a := range all {
		if !a.failed {
			running.Go(func() { run(a) })
		}
	}
	running.Wait()
}

func newApplications(c cluster) (all []*application) {
	c.must("user create shop")
	c.must("acl allow shop pub,sub Topic:orders* Group:billing* Topic:%LMQ%device*")
	for _, rules := range topicattr.Table {
		if rules.Kind == topicattr.Managed {
			continue // the checks of the other kinds use these topics
		}
		for _, consumer := range topicattr.Consumers {
			n := len(all)
			all = append(all, &application{cluster: c, client: c.NewClient("shop", password), rules: rules, consumer: consumer, number: n,
				topic: fmt.Sprint("orders", n), group: fmt.Sprint("billing", n), lightQueue: "%LMQ%device" + fmt.Sprint(n)})
		}
	}
	return all
}

// create creates the topic, and then the consumer group unless the combination is to be refused.
func (a *application) create() {
	a.command(creations[a.rules.Kind])
	createGroup := fmt.Sprint("group create GROUP --max-retries ", retries)
	switch refusal := a.rules.Kind.Refusal(a.consumer); {
	case refusal != "":
		if err := a.trySend("a1"); err == nil || !strings.Contains(err.Error(), refusal) {
			a.fail("the send got %v, want a refusal with %q", err, refusal)
		}
	case a.consumer == topicattr.LitePop:
		a.command(createGroup + " --lite-parent TOPIC")
	default:
		a.command(createGroup)
	}
}

func checkRetry(a *application) {
	a.send("a1 a2 b1 b2")
	a.gets("a1 a1 a2 b1 b2 b2", "a1", "b2")
}

func checkDeadLetter(a *application) {
	a.send("a1 a2 b1")
	a.gets("a1 a1 a2 b1 b1", "a1", "a1", "b1", "b1")
	var letters []string
	for line := range strings.Lines(a.command("dlq list GROUP -o json")) {
		var letter struct{ Body, Topic string }
		a.check(json.Unmarshal([]byte(line), &letter))
		letters = append(letters, letter.Body+" of "+letter.Topic)
	}
	slices.Sort(letters)
	if !slices.Equal(letters, []string{"a1 of " + a.topic, "b1 of " + a.topic}) {
		a.fail("the dead letters are %q", letters)
	}
}

func checkResend(a *application) {
	checkDeadLetter(a)
	a.resend()
	if a.consumer != topicattr.LightPop {
		a.gets("a1 b1")
	}
	a.resend()
	a.gets("")
}

// resend resends the dead letters. If that is refused with an option as the remedy, it adds the option.
func (a *application) resend() {
	a.T.Helper()
	remedy := topicattr.ResendRemedies[a.consumer]
	switch _, err := a.run("dlq resend " + a.group); {
	case remedy == "":
		a.check(err)
	case err == nil || !strings.Contains(err.Error(), remedy):
		a.fail("the resend got %v, want a refusal with %q", err, remedy)
	case strings.HasPrefix(remedy, "--"):
		a.command("dlq resend GROUP " + remedy)
	}
}

// start gives the consumer group offsets in both broker groups.
func (a *application) start() {
	a.T.Helper()
	a.send("a0 b0")
	a.gets("a0 b0")
}

func checkRetention(a *application) {
	a.command("topic create TOPIC --retention 1m")
	a.start()
	a.send("a1")
	if len(a.receive()) != 1 {
		a.fail("a1 was not delivered")
	}
	a.send("b1 b2")
	<-time.After(invisible)
	a.send("b3")
	switch {
	case a.rules.Kind == topicattr.Compacted:
		a.gets("a1 b2 b3")
	case a.pops():
		a.gets("a1 b3")
	default:
		a.gets("b3")
	}
}

func checkLossEvent(a *application) {
	a.command("topic create TOPIC --retention 1m")
	a.start()
	<-time.After(time.Duration(a.number) * 20 * time.Second) // an event names only one consumer group
	a.send("a1 a2")
	<-time.After(2 * time.Minute)
	got, want := "", "g1 lost 2 of "+a.topic
	for _, g := range a.Groups {
		for _, e := range g.State().Events(0) {
			if e.Kind == "unread" && e.Fields["group"] == a.group {
				got += fmt.Sprintf("%s lost %s of %s", g.Name, e.Fields["messages"], e.Fields["topic"])
			}
		}
	}
	if a.rules.Kind == topicattr.Compacted {
		want = ""
	}
	if got != want {
		a.fail("the events say %q, want %q", got, want)
	}
}

func checkLag(a *application) {
	wantLag := func(want int) {
		a.T.Helper()
		<-time.After(time.Second)
		var queues []struct{ Lag int }
		a.check(json.Unmarshal([]byte(a.command("group lag GROUP -o json")), &queues))
		lag := 0
		for _, q := range queues {
			lag += q.Lag
		}
		if lag != want {
			a.fail("the lag is %d, want %d", lag, want)
		}
	}
	a.start()
	a.send("a1 a2 b1")
	wantLag(3)
	received := a.receive()
	wantLag(3)
	for _, d := range received {
		d.ack()
	}
	wantLag(1)
	a.gets("a2")
	wantLag(0)
}

func checkReset(a *application) {
	a.start()
	between := time.Now().Add(-time.Second).Format(time.RFC3339)
	a.send("a1 b1")
	a.gets("a1 b1")
	a.command("group reset GROUP --to first")
	a.gets("a0 a1 b0 b1")
	a.command("group reset GROUP --topic SOURCE --to " + between)
	a.gets("a1 b1")
	a.send("a2 b2")
	a.command("group reset GROUP --topic SOURCE --to last")
	a.send("a3")
	a.gets("a3")
}

func sendInOrder(a *application) {
	a.ordered = true
	a.command("group create GROUP --ordered")
	a.send("a1 b1 a2 b2")
}

func restart(c cluster) {
	c.Nodes[1].Crash()
	c.Start()
}

func checkOrder(a *application) {
	a.send("a3 b3")
	if a.pops() {
		a.gets("a1 a1 a2 a3 b1 b2 b2 b3", "a1", "b2")
	} else {
		a.gets("a1 a2 a3 b1 b2 b3")
	}
}

func checkQuota(a *application) {
	a.command("quota set Topic:TOPIC --send-messages 4")
	a.command("quota set Group:GROUP --consume-messages 4")
	const messages, least = 20, 3 * time.Second // the burst is a second's worth, and one message may overdraw it
	began := time.Now()
	for i := range messages {
		a.send(fmt.Sprint("a", i))
	}
	sent, received := time.Now(), 0
	for ; received < messages; <-time.After(10 * time.Millisecond) {
		for _, d := range a.receive() {
			d.ack()
			received++
		}
		if time.Since(sent) > 30*time.Second {
			a.fail("only %d messages were received", received)
		}
	}
	if sending, consuming := sent.Sub(began), time.Since(sent); min(sending, consuming) < least {
		a.fail("sending took %v and consuming %v, want at least %v each", sending, consuming, least)
	}
}

func leaveBacklog(a *application) {
	checkResend(a)
	a.send("a3 b3")
}

func restore(c cluster) {
	var files [][]byte
	for _, g := range c.Groups {
		files = append(files, g.Backup())
	}
	for i, g := range c.Groups {
		g.Wipe()
		g.Restore(files[i])
	}
	c.Start()
}

func checkRestore(a *application) {
	a.resend()
	a.send("a4")
	a.gets("a3 a4 b3")
}
