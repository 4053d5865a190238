package v5

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// What producers do is read by a client of RocketMQ 4: both kinds have to agree on every message.

func init() {
	cases["sends"], cases["transactions"], cases["recalls"], cases["typed topics"] = sends, transactions, recalls, typedTopics
}

// stored is a message as a client of RocketMQ 4 gets it.
type stored struct {
	Queue      int               `json:"queue"`
	Offset     int               `json:"queue_offset"`
	Stored     time.Time         `json:"stored"`
	Properties map[string]string `json:"properties"`
	Body       string            `json:"body"`
}

// count returns the number of messages in a topic.
func (g *group) count(topic string) (n int, err error) {
	for i, admin := range g.admins {
		body, err := get(admin, "/v1/groups/"+brokerName(i)+"/topics/"+topic, operator.ifAuthenticated())
		if err != nil {
			return 0, err
		}
		var view struct{ Queues []struct{ Next int } }
		if err := json.Unmarshal(body, &view); err != nil {
			return 0, err
		}
		for _, q := range view.Queues {
			n += q.Next
		}
	}
	return n, nil
}

// read returns the messages of a topic, until none has come for the idle time.
func (g *group) read(topic string, idle time.Duration) (all []stored, err error) {
	out, err := g.raftmq("topic", "consume", topic, "--from", "first", "--timeout", idle.String(), "-o", "json", "-n", g.namesrv)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, out)
	}
	for in := json.NewDecoder(strings.NewReader(out)); in.More(); {
		var m stored
		if err := in.Decode(&m); err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// awaitStored waits until a topic has exactly the messages with these bodies.
func (g *group) awaitStored(t *testing.T, topic string, want ...string) (all []stored) {
	t.Helper()
	slices.Sort(want)
	idle := time.Second
	eventually(t, func() (err error) {
		if n, err := g.count(topic); err != nil || n < len(want) { // cheaper than a process for each attempt
			return fmt.Errorf("topic %s has %d messages, want %q: %v", topic, n, want, err)
		}
		all, err = g.read(topic, idle)
		idle += time.Second // a slow machine may need longer for the first message
		got := make([]string, len(all))
		for i, m := range all {
			got[i] = m.Body
		}
		slices.Sort(got)
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("topic %s has %q, want %q", topic, got, want)
		}
		return err
	})
	return all
}

func sends(t *testing.T, d *driver) {
	topic := d.topic(t, 4)
	plain := d.must(t, "send", o{"topic": topic, "body": "plain", "tag": "a", "keys": []string{"k1", "k2"}, "properties": o{"color": "red"}})
	for i := range 5 {
		d.must(t, "send", o{"topic": topic, "body": fmt.Sprint("lane ", i), "lane": "one"})
	}
	due := time.Now().Add(2 * time.Second)
	d.must(t, "send", o{"topic": topic, "body": "later", "after": 2000})
	lane := map[int]int{} // of the message group: place by offset
	for _, m := range cluster.awaitStored(t, topic, "plain", "lane 0", "lane 1", "lane 2", "lane 3", "lane 4", "later") {
		p := m.Properties
		switch {
		case m.Body == "plain":
			keys := strings.Fields(p["KEYS"])
			slices.Sort(keys) // the client for Python keeps them in a set
			if p["UNIQ_KEY"] != plain.ID || p["TAGS"] != "a" || !slices.Equal(keys, []string{"k1", "k2"}) || p["color"] != "red" {
				t.Errorf("%s client: %+v", d.client, m)
			}
		case m.Body == "later":
			if m.Stored.Before(due.Truncate(time.Second)) {
				t.Errorf("%s client: due at %v, came at %v", d.client, due, m.Stored)
			}
		default:
			lane[m.Queue]++
			if p["__SHARDINGKEY"] != "one" {
				t.Errorf("%s client: %+v", d.client, m)
			}
		}
	}
	if len(lane) != 1 {
		t.Errorf("%s client: one message group lies in queues %v", d.client, lane)
	}
}

func transactions(t *testing.T, d *driver) {
	topic := d.topic(t, 4, "TRANSACTION")
	for body, verdict := range map[string]string{"a": "commit", "b": "rollback", "c check=commit": "none", "d check=rollback": "none"} {
		d.must(t, "send", o{"topic": topic, "body": body, "verdict": verdict})
	}
	cluster.awaitStored(t, topic, "a", "c check=commit")
}

func recalls(t *testing.T, d *driver) {
	for delay := 5 * time.Second; delay < settle; delay *= 2 {
		if d.recallsWithin(t, delay) {
			return
		}
	}
	t.Fatalf("%s client: no recall was answered before its message was due", d.client)
}

// recallsWithin recalls a scheduled message. It returns false if the recall failed after the message was due, which
// says nothing about the brokers.
func (d *driver) recallsWithin(t *testing.T, delay time.Duration) bool {
	topic := d.topic(t, 4)
	due := time.Now().Add(delay)
	sent := d.must(t, "send", o{"topic": topic, "body": "recalled", "after": delay.Milliseconds()})
	got, err := d.ask("recall", o{"topic": topic, "handle": sent.Handle})
	if err != nil && time.Now().After(due) {
		t.Logf("%s client: the recall took more than %v: %v", d.client, delay, err)
		return false
	}
	if err != nil || got.ID != sent.ID {
		t.Fatalf("%s client: recalled %q, %v; want %q", d.client, got.ID, err, sent.ID)
	}
	if _, err := d.ask("recall", o{"topic": topic, "handle": sent.Handle}); err == nil {
		t.Errorf("%s client: recalled twice", d.client)
	}
	d.must(t, "send", o{"topic": topic, "body": "kept", "after": (delay + time.Second).Milliseconds()}) // due after the recalled one
	cluster.awaitStored(t, topic, "kept")
	return true
}

func typedTopics(t *testing.T, d *driver) {
	topic := d.topic(t, 4)
	cluster.takes(t, topic, "FIFO")
	if _, err := d.ask("send", o{"topic": topic, "body": "plain"}); err == nil {
		t.Errorf("%s client: a FIFO topic took an ordinary message", d.client)
	}
	d.must(t, "send", o{"topic": topic, "body": "ordered", "lane": "one"})
	cluster.awaitStored(t, topic, "ordered")
}
