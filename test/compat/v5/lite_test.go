package v5

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

var allLiteCases = flag.Bool("lite", false, "run TestLiteTopics")

// liteCases are what lite consumers can do, each with the clients that have the feature.
var liteCases = []struct {
	name    string
	clients []string
	do      func(*testing.T, *driver)
}{
	{"order", clients, func(t *testing.T, d *driver) { liteOrder(t, d, "false") }},
	{"order in an ordered group", clients, func(t *testing.T, d *driver) { liteOrder(t, d, "true") }},
	{"unsubscribe", clients, liteUnsubscribe},
	{"hand-over", clients, liteHandOver},
	{"exclusive", clients, liteExclusive},
	{"wildcard", clients, liteWildcard},
	{"dead letters", clients, liteDeadLetters},
	{"suspend", []string{"go", "java", "node"}, liteSuspend},
	{"refusals", []string{"go", "java", "node"}, liteRefusals},
	{"starting points", []string{"java", "node"}, liteStartingPoints},
	{"simple consumer", []string{"java"}, liteSimpleConsumer},
}

func TestLiteTopics(t *testing.T) {
	if !*allLiteCases {
		t.Skip("needs -lite")
	}
	t.Parallel()
	for _, c := range liteCases {
		for _, client := range c.clients {
			t.Run(client+" "+c.name, func(t *testing.T) {
				t.Parallel()
				c.do(t, driverOf(t, client))
			})
		}
	}
}

// parentTopic creates a topic for lite topics, as RocketMQ's documentation does.
func (g *group) parentTopic(t *testing.T) string {
	t.Helper()
	name := unique("topic")
	g.takes(t, name, "LITE")
	return name
}

// liteConsumers creates a consumer group that is bound to a parent topic. attributes has further ones, each after a
// comma; options are those of mqadmin.
func (g *group) liteConsumers(t *testing.T, parent, attributes string, options ...string) string {
	t.Helper()
	return g.consumers(t, append(options, "--attributes", "+lite.bind.topic="+parent+attributes)...)
}

// liteConsumer starts a push consumer, and subscribes it to lite topics.
func (d *driver) liteConsumer(t *testing.T, name, parent string, liteTopics ...string) {
	t.Helper()
	d.must(t, "litePush", o{"group": name, "topic": parent})
	for _, lite := range liteTopics {
		d.must(t, "subscribe", o{"group": name, "lite": lite})
	}
}

// sendLite sends messages to a lite topic, one after the other.
func (d *driver) sendLite(t *testing.T, parent, lite string, bodies ...string) {
	t.Helper()
	for _, body := range bodies {
		d.must(t, "send", o{"topic": parent, "lite": lite, "body": body})
	}
}

// deliveries are bodies by lite topic, in the order of their delivery.
type deliveries map[string][]string

// gotLite returns what a push consumer was given, or all those of a consumer group.
func (d *driver) gotLite(name string) deliveries {
	d.mu.Lock()
	defer d.mu.Unlock()
	got := deliveries{}
	for _, m := range d.pushed {
		if m.Group == name || strings.HasPrefix(m.Group, name+"/") {
			got[m.Lite] = append(got[m.Lite], m.Body)
		}
	}
	return got
}

// awaitLite waits until a push consumer, or those of a consumer group, were given exactly these messages.
func (d *driver) awaitLite(t *testing.T, name string, want deliveries) {
	t.Helper()
	eventually(t, func() error {
		if got := d.gotLite(name); !maps.EqualFunc(got, want, slices.Equal) {
			return fmt.Errorf("%s client was given %q, want %q", d.client, got, want)
		}
		return nil
	})
}

// liteOrder has messages from before and after the subscription. A slow and a failing message hold up those behind
// them.
func liteOrder(t *testing.T, d *driver, ordered string) {
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, "", "-o", ordered)
	want := deliveries{"a": numbered("a", 8), "b": numbered("b", 8), "c": numbered("c", 8)}
	want["a"][0] += " takes=300"
	want["b"][2] += " fails=1"
	d.sendLite(t, parent, "unsubscribed", "never")
	for lite, all := range want {
		d.sendLite(t, parent, lite, all[:5]...)
	}
	d.liteConsumer(t, group, parent, "a", "b", "c")
	for lite, all := range want {
		d.sendLite(t, parent, lite, all[5:]...)
	}
	want["b"] = slices.Insert(want["b"], 2, want["b"][2])
	d.awaitLite(t, group, want)
	for _, m := range d.got(group) {
		if m.Topic != parent || len(m.Properties) > 0 {
			t.Fatalf("%s client: %+v", d.client, m)
		}
	}
}

func liteUnsubscribe(t *testing.T, d *driver) {
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, "")
	d.liteConsumer(t, group, parent, "a", "b")
	d.must(t, "unsubscribe", o{"group": group, "lite": "a"})
	d.sendLite(t, parent, "a", "a-0")
	d.sendLite(t, parent, "b", "b-0", "b-1")
	d.awaitLite(t, group, deliveries{"b": {"b-0", "b-1"}})
	d.must(t, "subscribe", o{"group": group, "lite": "a"})
	d.awaitLite(t, group, deliveries{"a": {"a-0"}, "b": {"b-0", "b-1"}})
}

// liteHandOver has a second consumer go on where the first has stopped.
func liteHandOver(t *testing.T, d *driver) {
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, "")
	d.liteConsumer(t, group+"/1", parent, "a")
	d.sendLite(t, parent, "a", "0", "1")
	d.awaitLite(t, group, deliveries{"a": {"0", "1"}})
	d.must(t, "stop", o{"group": group + "/1"})
	d.sendLite(t, parent, "a", "2", "3")
	d.liteConsumer(t, group+"/2", parent, "a")
	eventually(t, func() error { // a client may stop before it has acknowledged its last message
		if got := d.gotLite(group + "/2")["a"]; !slices.Equal(got, []string{"2", "3"}) && !slices.Equal(got, []string{"1", "2", "3"}) {
			return fmt.Errorf("the second %s client was given %q", d.client, got)
		}
		return nil
	})
}

// liteExclusive has a second consumer take a lite topic over, and the first take it back.
func liteExclusive(t *testing.T, d *driver) {
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, ",+lite.sub.model=Exclusive")
	first, second := group+"/1", group+"/2"
	d.liteConsumer(t, first, parent, "a", "kept")
	d.liteConsumer(t, second, parent, "a")
	want := numbered("a", 6)
	d.sendLite(t, parent, "a", want...)
	d.sendLite(t, parent, "kept", "kept")
	d.awaitLite(t, second, deliveries{"a": want})
	d.awaitLite(t, first, deliveries{"kept": {"kept"}})
	if d.client == "node" || d.client == "python" { // they ignore the command to unsubscribe
		d.must(t, "unsubscribe", o{"group": first, "lite": "a"})
	}
	eventually(t, func() error { // Java skips the request until that command has arrived
		d.must(t, "subscribe", o{"group": first, "lite": "a"})
		if len(d.gotLite(first)["a"]) > 0 {
			return nil
		}
		d.sendLite(t, parent, "a", "probe")
		return fmt.Errorf("the first %s client cannot take its lite topic back", d.client)
	})
}

// liteWildcard has two consumers share lite topics that began before and after they started.
func liteWildcard(t *testing.T, d *driver) {
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, ",+lite.sub.wildcard=true", "-o", "true")
	want := deliveries{"early": numbered("early", 3)}
	d.sendLite(t, parent, "early", want["early"]...)
	d.liteConsumer(t, group+"/1", parent)
	d.liteConsumer(t, group+"/2", parent)
	for _, lite := range numbered("late", 5) {
		want[lite] = numbered(lite, 3)
		d.sendLite(t, parent, lite, want[lite]...)
	}
	d.awaitLite(t, group, want)
}

func liteDeadLetters(t *testing.T, d *driver) {
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, "", "-r", "1", "-o", "true")
	d.liteConsumer(t, group, parent, "a")
	d.sendLite(t, parent, "a", "bad fails=9", "good")
	d.awaitLite(t, group, deliveries{"a": {"bad fails=9", "bad fails=9", "good"}})
	dead := cluster.consumers(t)
	eventually(t, func() error {
		_, err := d.ask("simple", o{"group": dead, "topic": "%DLQ%" + group, "filter": "*", "wait": 5000})
		return err
	})
	if letter := d.receiveOne(t, dead); letter.Body != "bad fails=9" || letter.Lite != "a" {
		t.Errorf("dead letter %+v", letter)
	}
}

// liteSuspend suspends one lite topic for a moment, and another for longer than the test takes. The third goes on.
func liteSuspend(t *testing.T, d *driver) {
	const pause = 2000
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, "", "-o", "true")
	short, long := fmt.Sprint("short suspends=", pause), fmt.Sprint("long suspends=", longLease)
	d.liteConsumer(t, group, parent, "short", "long", "free")
	d.sendLite(t, parent, "long", long, "behind")
	d.sendLite(t, parent, "short", short, "behind")
	d.sendLite(t, parent, "free", "free")
	d.awaitLite(t, group, deliveries{"short": {short, short, "behind"}, "long": {long}, "free": {"free"}})
	var times []int64
	for _, m := range d.got(group) {
		if m.Attempt != 1 {
			t.Errorf("%s client was given %s as attempt %d", d.client, m.Body, m.Attempt)
		}
		if m.Body == short {
			times = append(times, m.At)
		}
	}
	if rest := times[1] - times[0]; rest < pause*9/10 { // the brokers' clock is coarser than the client's
		t.Errorf("%s client was given a message again %d ms after it suspended it for %d", d.client, rest, pause)
	}
}

func liteRefusals(t *testing.T, d *driver) {
	parent, other := cluster.parentTopic(t), cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, ",+lite.sub.client.quota=2")
	refused := func(do string, fields o, want string) {
		t.Helper()
		if _, err := d.ask(do, fields); err == nil || !strings.Contains(strings.ToLower(err.Error()), want) {
			t.Errorf("%s client, %s %v: %v, want an error with %q", d.client, do, fields, err, want)
		}
	}
	d.liteConsumer(t, group, parent, "a")
	refused("send", o{"topic": parent, "lite": "a/b", "body": "x"}, "lite topic")
	refused("send", o{"topic": parent, "body": "x"}, "type")
	refused("subscribe", o{"group": group, "lite": "a/b"}, "lite topic")
	d.must(t, "subscribe", o{"group": group, "lite": "b"})
	refused("subscribe", o{"group": group, "lite": "c"}, "quota")
	d.liteConsumer(t, group+"/other", other)
	refused("subscribe", o{"group": group + "/other", "lite": "a"}, "not bound to topic "+other)
}

func liteStartingPoints(t *testing.T, d *driver) {
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, "", "-o", "true")
	want := deliveries{"min": {"0", "1", "2", "3"}, "max": {"3"}, "offset": {"1", "2", "3"}, "tail": {"2", "3"}, "time": {"3"}}
	d.liteConsumer(t, group, parent)
	for from := range want {
		d.sendLite(t, parent, from, "0", "1", "2")
	}
	for from := range want {
		at := int64(1)
		if from == "time" {
			at = time.Now().Add(time.Hour).UnixMilli()
		}
		d.must(t, "subscribe", o{"group": group, "lite": from, "from": from, "at": at})
		d.sendLite(t, parent, from, "3")
	}
	d.awaitLite(t, group, want)
}

func liteSimpleConsumer(t *testing.T, d *driver) {
	parent := cluster.parentTopic(t)
	group := cluster.liteConsumers(t, parent, "")
	d.must(t, "liteSimple", o{"group": group, "topic": parent, "wait": 5000})
	want, got := deliveries{}, deliveries{}
	for _, lite := range numbered("lite", 6) {
		want[lite] = numbered(lite, 3)
		d.must(t, "subscribe", o{"group": group, "lite": lite})
		d.sendLite(t, parent, lite, want[lite]...)
	}
	one := d.must(t, "receive", o{"group": group, "most": 1, "lease": longLease}).Got
	if len(one) != 1 {
		t.Fatalf("%s client received %v", d.client, one)
	}
	d.must(t, "change", o{"ref": one[0].Ref, "lease": 100})
	eventually(t, func() error {
		for _, m := range d.must(t, "receive", o{"group": group, "most": 16, "lease": longLease}).Got {
			got[m.Lite] = append(got[m.Lite], m.Body)
			d.must(t, "ack", o{"ref": m.Ref})
		}
		if !maps.EqualFunc(got, want, slices.Equal) {
			return fmt.Errorf("%s client received %q, want %q", d.client, got, want)
		}
		return nil
	})
}
