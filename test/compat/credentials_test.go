package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// goFeatures are what the Go client does in TestFeaturesWithCredentials.
var goFeatures = map[string]func(*cluster, *testing.T){
	"retries and dead letters": (*cluster).retriesAndDeadLetters,
	"orderly consumer":         (*cluster).orderlyConsumer,
	"orderly dead letter":      (*cluster).orderlyDeadLetterIsResent,
	"transaction checks":       (*cluster).transactionChecks,
	"request and reply":        (*cluster).requestAndReply,
	"traces":                   (*cluster).tracesInOwnProcess,
}

// javaFeatures are the cases of java/ that it runs with each Java client.
var javaFeatures = strings.Fields(`extra retryThenDead orderly orderlyHandOver orderlyDeadLetterIsResent transactions requestReply requestReplyAsync traces pop
	broadcasting namespace resetOffset fingerprintHeartbeats mqadmin_relays mqadmin_groups mqadmin_connections mqadmin_messages mqadmin_topics`)

// quickRetries delays every retry by a second only. The C interface of the C++ client cannot lower the number of
// retries from 16.
const quickRetries = `
  delay { levels = "1s" }`

// TestFeaturesWithCredentials has stock clients use, as users with the fewest rights, every feature in which a broker
// pushes to a client or one user acts on another's messages. The cluster has two broker groups, and the leader of one
// is killed first. The Go client always runs, the others if COMPAT_CLIENTS names them.
func TestFeaturesWithCredentials(t *testing.T) {
	t.Parallel()
	var java []string
	var driven []*accessClient
	for _, name := range strings.Fields(os.Getenv("COMPAT_CLIENTS")) {
		if version, ok := strings.CutPrefix(name, "java-"); ok {
			java = append(java, version)
		} else if name == "node" || name == "cpp" {
			driven = append(driven, &accessClient{name: name})
		}
		requireClient(t, name)
	}
	reserveJVMs(t, len(java))
	c := newOwnCluster(t, clusterOptions{broker: quickChecks.broker + quickRetries, twoGroups: true, credentials: true})
	for _, a := range driven {
		a.start(t, c)
		a.want("it came", "begin", both, unique(t, "g"), c.newTopic(t, 2))
	}
	c.kill(c.node(0))
	eventually(t, settle, func() error { // the tests ask the NameServer for the leaders
		if leader := c.node(0); leader.Group != "RaftNode00" || !slices.Contains(c.leaders(t), leader.Client) {
			return fmt.Errorf("the new leader is not registered: %+v", c.nodes())
		}
		return nil
	})

	var running sync.WaitGroup // the subtests overlap without t.Parallel, which would make them wait for slots while they hold a cluster
	run := func(name string, test func(*testing.T)) { running.Go(func() { t.Run(name, test) }) }
	for name, feature := range goFeatures {
		run("go "+name, func(t *testing.T) { feature(&c.cluster, t) })
	}
	for _, version := range java {
		run("java-"+version, func(t *testing.T) { c.runJavaCases(t, version, javaFeatures...) })
	}
	for _, a := range driven {
		run(a.name, func(t *testing.T) { c.drivenFeatures(t, a) })
	}
	running.Wait()
}

// drivenFeatures has the client for Node or C++ use the features that it has.
func (c *cluster) drivenFeatures(t *testing.T, a *accessClient) {
	a.t = t
	a.want("all came", "end", nobody)
	topic, group := c.newTopic(t, 1), unique(t, "g")
	a.want("SEND_OK", "send", c.publisher, topic)
	a.want("retried", "fail", c.subscriber, group, topic)
	c.waitDeadLetter(t, group, "one")
	if a.name == "node" { // it has neither orderly consumers nor transactions
		return
	}
	a.want("consumed", "order", c.subscriber, unique(t, "g"), topic)
	topic, s := c.newTopic(t, 1), &sink{}
	c.startConsumer(t, unique(t, "g"), topic, "*", s, fromFirst())
	a.want("checked", "transact", c.publisher, topic)
	s.waitBodies(t, catchUp, []string{"one"})
}

func (c *cluster) waitDeadLetter(t *testing.T, group, body string) {
	t.Helper()
	eventually(t, catchUp, func() error {
		out, err := c.run(t.Context(), "dlq", "list", group, "-o", "json")
		if err == nil && !strings.Contains(out, fmt.Sprintf("%q", body)) {
			err = fmt.Errorf("%q is no dead letter of %s: %s", body, group, out)
		}
		return err
	})
}

// An administrator can send the dead letter of a consumer that may not publish back to its topic.
func (c *cluster) orderlyDeadLetterIsResent(t *testing.T) {
	topic, group := c.newTopic(t, 1), unique(t, "g")
	isResent := func(d delivery) bool { return d.properties["DEAD_LETTER"] != "" && d.body == "poison" }
	s := &sink{answer: func(_ context.Context, d delivery) consumer.ConsumeResult {
		if isResent(d) {
			return consumer.ConsumeSuccess
		}
		return consumer.SuspendCurrentQueueAMoment
	}}
	c.startConsumer(t, group, topic, "*", s, fromFirst(), consumer.WithConsumerOrder(true), consumer.WithMaxReconsumeTimes(1))
	send(t, c.newProducer(t), topic, "poison")
	c.waitDeadLetter(t, group, "poison")
	c.mustRun(t, "dlq", "resend", group, "--to", "topic", "--timeout", settle.String())
	eventually(t, catchUp, func() error {
		if !slices.ContainsFunc(s.deliveries(), isResent) {
			return fmt.Errorf("none of %d deliveries is the resent message", s.count())
		}
		return nil
	})
}

// The Go client sends the traces of a whole process to one cluster, and TestTraces has chosen the shared one.
func (c *cluster) tracesInOwnProcess(t *testing.T) {
	binary, err := program()
	if err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestTraces$")
	command.Env = append(c.environment(), "NAMESRV_ADDR="+c.namesrvList(), "TEST_BINARY="+binary)
	if out, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// A producer is asked about the transactions that it did not end.
func (c *cluster) transactionChecks(t *testing.T) {
	topic, d, s := c.newTopic(t, 1), &deals{}, &sink{}
	p := c.newTransactionProducer(t, d)
	c.startConsumer(t, unique(t, "g"), topic, "*", s, fromFirst())
	for n := range 6 {
		if _, err := p.SendMessageInTransaction(t.Context(), primitive.NewMessage(topic, fmt.Appendf(nil, "deal-%d", n))); err != nil {
			t.Fatal(err)
		}
	}
	d.waitCommitted(t, s, []string{"deal-0", "deal-2", "deal-3", "deal-5"})
}
