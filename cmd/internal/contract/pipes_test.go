package contract

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/simcluster"
)

// printed is a line of topic consume -o json or of topic produce -o json.
type printed struct {
	Broker     string
	Queue      int32
	Offset     int64  `json:"queue_offset"`
	ID         string `json:"msg_id"`
	Properties map[string]string
	Body       string
}

func (p printed) place() string { return fmt.Sprintf("%s/%d@%d", p.Broker, p.Queue, p.Offset) }

func (c cluster) decodeLines(text string) (all []printed) {
	c.T.Helper()
	for line := range strings.Lines(text) {
		var p printed
		c.Must(json.Unmarshal([]byte(line), &p))
		all = append(all, p)
	}
	return all
}

// numbered returns JSON input whose bodies count from 0. With keys, the messages share that many in turn.
func numbered(n, keys int) string {
	var in strings.Builder
	for i := range n {
		if keys > 0 {
			fmt.Fprintf(&in, `{"body":"%d","keys":"k%d"}`+"\n", i, i%keys)
		} else {
			fmt.Fprintf(&in, `{"body":"%d"}`+"\n", i)
		}
	}
	return in.String()
}

// wantInOrder checks that a topic has each numbered message once, where the output of produce says, that every queue
// has them in order, and that each key has one queue.
func (c cluster) wantInOrder(topic string, n int, output string) {
	c.T.Helper()
	sent, stored := c.decodeLines(output), c.decodeLines(c.must("topic consume -e -o json "+topic))
	if len(sent) != n || len(stored) != n {
		c.T.Fatalf("topic %s: %d of %d messages were reported, and %d are stored", topic, len(sent), n, len(stored))
	}
	next, homes := map[string]int{}, map[string]string{}
	for _, m := range stored {
		i, _ := strconv.Atoi(m.Body)
		queue, key := fmt.Sprint(m.Broker, "/", m.Queue), m.Properties[message.PropertyKeys]
		switch {
		case sent[i].place() != m.place() || sent[i].ID != m.Properties[message.PropertyUniqueKey]:
			c.T.Fatalf("topic %s: %+v was reported as %+v", topic, m, sent[i])
		case i < next[queue]:
			c.T.Fatalf("topic %s: message %d comes after %d in %s", topic, i, next[queue]-1, queue)
		case key != "" && homes[key] != "" && homes[key] != queue:
			c.T.Fatalf("topic %s: key %s is in %s and %s", topic, key, homes[key], queue)
		}
		next[queue], homes[key] = i+1, queue
	}
}

func TestProduceKeepsTheOrderInEveryKindOfTopic(t *testing.T) {
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		const n = 300
		for i, tt := range []struct {
			flags string
			keys  int
		}{
			{"--queues 1 --groups g0", 0}, {"--queues 3", 0}, {"--queues 3", 7}, {"--ordered", 7}, {"--type FIFO", 7}, {"--compacted --queues 2", n},
			{"--type PRIORITY", 0}, {"--type PRIORITY", 7}, {"--dedup-window 1m", 7},
		} {
			topic := fmt.Sprint("t", i)
			c.must("topic create " + topic + " " + tt.flags)
			c.wantInOrder(topic, n, c.expect(0, "topic produce -i json -o json "+topic, numbered(n, tt.keys)))
		}
		c.must("topic create limited --groups g0")
		c.must("quota set Topic:limited --send-messages 20")
		c.wantInOrder("limited", n, c.expect(0, "topic produce -i json -o json limited", numbered(n, 7)))
	})
}

// lineByLine calls at before each line that it lets be read.
type lineByLine struct {
	lines []string
	read  int
	at    func(line int)
}

func (r *lineByLine) Read(p []byte) (int, error) {
	if r.read == len(r.lines) {
		return 0, io.EOF
	}
	r.at(r.read)
	r.read++
	return copy(p, r.lines[r.read-1]), nil
}

func TestProduceKeepsTheOrderAcrossFailOvers(t *testing.T) {
	simulate(t, simcluster.Shared(1, 3), func(c cluster) {
		const n = 1000
		c.must("topic create orders --queues 4")
		in := &lineByLine{lines: slices.Collect(strings.Lines(numbered(n, 7))), at: func(line int) {
			if line%20 == 0 {
				advance(time.Millisecond)
			}
			if line == n/2 {
				c.Groups[0].Leader().Node.Crash()
			}
		}}
		out, err := c.runWithInput("topic produce orders -i json -o json --timeout 1m", in)
		c.Must(err)
		c.wantInOrder("orders", n, out)
	})
}

func TestProduceKeepsAKeyInItsQueueWhileSendsWait(t *testing.T) {
	t.Run("over a quota", func(t *testing.T) {
		simulate(t, simcluster.Shared(2, 1), func(c cluster) {
			const n = 30
			c.must("topic create orders")
			c.must("quota set Topic:orders --send-messages 6/min")
			c.wantInOrder("orders", n, c.expect(0, "topic produce orders -i json -o json --timeout 10m", numbered(n, 1)))
		})
	})
	t.Run("in an outage of the only broker group", func(t *testing.T) {
		simulate(t, simcluster.Shared(1, 1), func(c cluster) {
			const n = 200
			c.must("topic create orders")
			in := &lineByLine{lines: slices.Collect(strings.Lines(numbered(n, 7))), at: func(line int) {
				if line%20 == 0 {
					advance(time.Second)
				}
				if line == 100 {
					c.Groups[0].Crash()
				} else if line == 180 {
					advance(10 * time.Second)
					c.Groups[0].Boot()
				}
			}}
			out, err := c.runWithInput("topic produce orders -i json -o json --timeout 1m", in)
			c.Must(err)
			c.wantInOrder("orders", n, out)
		})
	})
}

func TestProduceKeepsAKeyInItsQueueWhenItCreatesTheTopic(t *testing.T) {
	simulate(t, simcluster.Shared(1, 1), func(c cluster) {
		c.must("mqadmin updateBrokerConfig -c Sim -k autoCreateTopicEnable -v true")
		c.Pass(5 * time.Second)
		for i := range 5 {
			topic := fmt.Sprint("new", i)
			c.wantInOrder(topic, 20, c.expect(0, "topic produce -i json -o json "+topic, numbered(20, 3)))
		}
	})
}

func TestProduceStopsAtARefusedMessage(t *testing.T) {
	simulate(t, simcluster.Shared(1, 1), func(c cluster) {
		for i, refused := range []struct{ flags, message string }{
			{"", `{"body":"x","properties":{"TIMER_DEL_UNIQKEY":""}}`},
			{"", `{"body":"x","keys":"k","properties":{"_SYS_MSG_PRIORITY_":"3"}}`},
			{"", `{"body":"x","keys":"k","properties":{"INNER_NUM":"2"}}`},
			{"--compacted", `{"body":"x"}`},
		} {
			topic := fmt.Sprint("orders", i)
			c.must("topic create " + topic + " --queues 4 " + refused.flags)
			out, err := c.runWithInput("topic produce -i json -o json "+topic, strings.NewReader(numbered(100, 100)+refused.message+numbered(50, 50)))
			c.Refused(err, "message 101 of the input")
			if stored := c.decodeLines(c.must("topic consume -e -o json " + topic)); len(stored) != 100 || len(c.decodeLines(out)) != 100 {
				c.T.Errorf("%d messages are stored and %d printed, after: %v", len(stored), len(c.decodeLines(out)), err)
			}
		}
	})
}

// contents returns what a copy must keep of each message of a topic with one queue.
func (c cluster) contents(topic string) (all []string) {
	c.T.Helper()
	for request := client.NewPullRequest(client.Queue{Topic: topic, Broker: "g0"}, 0); ; {
		got, err := c.Client.NewPullConsumer(message.ToolsConsumerGroup).Pull(c.Ctx, request)
		c.Must(err)
		if len(got.Messages) == 0 {
			return all
		}
		for _, m := range got.Messages {
			properties := message.ParseProperties(m.Properties)
			maps.DeleteFunc(properties, func(name, _ string) bool {
				return !strings.HasPrefix(name, "p") && name != message.PropertyTags && name != message.PropertyKeys
			})
			all = append(all, fmt.Sprintf("%q %q %d", m.Body, properties, m.Flag))
		}
		request.Offset = got.Next
	}
}

func TestEveryExportGivesBackTheOriginal(t *testing.T) {
	simulate(t, simcluster.Shared(1, 1), func(c cluster) {
		random := rand.New(rand.NewPCG(1, 2))
		pieces := []string{"a", " ", "\t", "\r", "\n", ",", `"`, "'", "=", "-", `\`, "<", "上", "😀", "\ufffd", "\xff", "\xd6", "\x00"}
		text := func() (text string) {
			for range 1 + random.IntN(5) {
				text += pieces[random.IntN(len(pieces))]
			}
			return text
		}
		const dead = "%DLQ%billing"
		c.must("group create billing")
		c.must("mqadmin updateTopic -c Sim -r 1 -w 1 -t " + dead)
		producer := c.Client.NewProducer(client.ProducerOptions{RetryFor: time.Minute})
		for range 150 {
			_, err := producer.Send(c.Ctx, &client.Message{Topic: dead, Body: []byte(text()), Tags: text(), Keys: []string{text()}, Flag: random.Int32N(3) - 1,
				Properties: map[string]string{"p" + text(): text(), "p" + text(): text()}})
			c.Must(err)
		}
		want := c.contents(dead)
		for i, pipe := range [][2]string{
			{"topic consume -e -o json " + dead, "json"}, {"dlq export billing", "json"},
			{"dlq list billing -o json", "json"}, {"dlq export billing -o csv --bom", "csv"}, {"topic consume -e -o csv " + dead, "csv"},
		} {
			topic := fmt.Sprint("copy", i)
			c.must("topic create " + topic + " --queues 1")
			c.expect(0, "topic produce "+topic+" -i "+pipe[1], c.must(pipe[0]))
			if got := c.contents(topic); len(got) != 150 || !slices.Equal(got, want) {
				c.T.Errorf("%s: the copy is\n%s\nwant\n%s", pipe[0], strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
		c.expect(0, "topic produce copy0 -i csv", "Notes,body\nchecked,a\n", "these columns are not sent: notes")
	})
}

func TestConsumeSelectsQueuesAndEnds(t *testing.T) {
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		c.must("topic create a --queues 2")
		for _, round := range []string{"a", "b", "c"} {
			for i, queue := range []string{"g0 --queue 0", "g0 --queue 1", "g1 --queue 0", "g1 --queue 1"} {
				c.must(fmt.Sprintf("topic produce a -m %s%d --broker %s", round, i, queue))
				advance(time.Second)
			}
			advance(time.Minute)
		}
		c.expectBodies("a --queue 1", "a1 a3 b1 b3 c1 c3")
		c.expectBodies("a --queue g0/0,g1/1 --last 2", "c0 c3")
		c.expectOutput("topic consume a -o raw --queue g1/0 --from first --count 3", "a2\nb2\nc2\n")
		c.expectOutput("topic consume a -o raw --queue g1/0 --until 100s", "a2\nb2\n")
		c.expectOutput("topic consume a -o raw --queue g1/0 --from 150s --until 2", "b2\n")
		c.expectOutput("topic consume a -o raw --last 1 --until 100s", "b3\n")
		if got := c.must("topic consume a -o raw --group g --until 150s"); strings.Count(got, "a") != 4 || len(got) != 12 {
			c.T.Errorf("a consumer group got %q", got)
		}
		for args, why := range map[string]string{
			"--queue 2": "no such queue", "--queue x": "not a queue", "--queue 0 --group g": "cannot be used",
			"--from 1m --until 2m": "is before", "--until 1M": "months",
		} {
			c.expect(2, "topic consume a "+args, "", why)
		}

		done := make(chan struct{})
		go func() {
			defer close(done)
			for _, body := range []string{"early", "late"} {
				advance(4 * time.Second)
				_, _ = c.run("topic produce a --broker g0 --queue 0 -m " + body)
			}
		}()
		c.expectOutput("topic consume a -o raw --from last --until "+time.Now().Add(6*time.Second).Format(time.RFC3339Nano), "early\n")
		<-done
	})
}

func TestTheConsoleTrimsAndEditsQuotas(t *testing.T) {
	simulate(t, simcluster.Shared(3, 3), func(c cluster) {
		c.must("topic create a --queues 1")
		c.must("topic create table --compacted")
		c.must("topic produce a --broker g0 -m 0 -m 1 -m 2")
		c.must("group reset slow --topic a --to first")
		for _, node := range c.Nodes { // the leader and the followers
			var preview struct{ Messages, Unread int }
			c.Must(c.askConsole(node, `POST /groups/g0/topics/a/trim {"to":"last","dry_run":true}`, &preview))
			if preview.Messages != 3 || preview.Unread != 3 {
				c.T.Errorf("preview: %+v", preview)
			}
		}
		c.must("topic produce a --broker g0 -m 3")
		ask := func(route string) error { return c.request(step{route: route}) }
		c.Refused(ask(`POST /groups/g0/topics/a/trim {"to":"1M"}`), "400")
		c.Refused(ask(`POST /groups/g0/topics/table/trim {"to":"last"}`), "compacted")
		c.Must(ask(`POST /groups/g0/topics/a/trim {"to":"last","previewed":[]}`))
		c.expectBodies("a", "0 1 2 3")
		c.Must(ask(`POST /groups/g0/topics/a/trim {"to":"last","previewed":[{"queue":0,"before":0,"after":3}]}`))
		c.expectBodies("a", "3")

		c.Must(ask(`PUT /quotas/Topic:a {"send_messages":"600/min","send_bytes":"1.5MiB"}`))
		c.Must(ask(`PUT /quotas/topic:a {"send_messages":"unlimited","consume_messages":"2k"}`))
		c.Refused(ask(`PUT /quotas/Topic:b {"send_messages":"1"}`), "does not exist")
		c.Refused(ask(`PUT /quotas/Topic:a {"send_messages":"1/M"}`), "minutes or months")
		c.Refused(ask(`PUT /quotas/Topic:a {"send_messages":"\ud800"}`), "surrogate")
		c.Pass(time.Second)
		var listed any
		c.Must(c.askConsole(c.Nodes[1], "GET /groups/g1/quotas", &listed))
		if fmt.Sprint(listed) != "[map[limits:map[consume_messages:2000/s send_bytes:1536KiB/s] subject:Topic:a]]" {
			c.T.Errorf("quotas: %v", listed)
		}
		c.Must(ask("DELETE /quotas/Topic:a"))
		c.expectOutput("quota list -o json", "[]\n")
	})
}

func TestProduceSaysWhetherItCreatesTheTopic(t *testing.T) {
	simcluster.Run(t, simcluster.Options{Layout: simcluster.Shared(1, 1), NameServers: 1}, func(sim *simcluster.Cluster) {
		c := cluster{sim}
		c.Start()
		c.expect(1, "topic produce new -m x --queue 0", "", "cannot create it")
		c.expect(1, "topic produce new -i json --keep-queue", `{"body":"x","queue":0}`, "cannot create it")
		c.expect(0, "topic produce new -m x", "", "the first message creates it")
	})
}
