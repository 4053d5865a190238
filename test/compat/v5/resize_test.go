package v5

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"testing"
)

var resizeWith = flag.String("resize", "", "the client with which TestOrderSurvivesAResize runs, such as go")

// A producer sends to twelve message groups in turn, and an ordered push consumer is slow in half of them, while the
// topic grows from two queues in one broker group to three in each. A message may come twice, but never before its
// predecessor or after its successor.
func TestOrderSurvivesAResize(t *testing.T) {
	if *resizeWith == "" {
		t.Skip("-resize names no client")
	}
	const messageGroups = 12
	d, group := driverOf(t, *resizeWith), cluster.consumers(t, "-o", "true")
	topic := cluster.topic(t, 2, "--broker", brokerName(0))
	d.must(t, "push", o{"group": group, "topic": topic, "filter": "*"})

	sent := map[string][]string{}
	sendRound := func(takes int) {
		for i := range messageGroups {
			key := fmt.Sprint("key", i)
			body := fmt.Sprintf("%s-%d takes=%d", key, len(sent[key]), takes*(i%2))
			eventually(t, func() error {
				_, err := d.ask("send", o{"topic": topic, "body": body, "lane": key})
				return err
			})
			sent[key] = append(sent[key], body)
		}
	}
	delivered := func() error {
		got := map[string][]string{}
		for _, m := range d.got(group) {
			got[m.Lane] = append(got[m.Lane], m.Body)
		}
		for key, want := range sent {
			if seen := slices.Compact(got[key]); !slices.Equal(seen, want) {
				return fmt.Errorf("message group %s has %d messages, and was delivered as %q", key, len(want), seen)
			}
		}
		return nil
	}
	sendRound(0)
	eventually(t, delivered)

	resized := make(chan error, 1)
	go func() {
		out, err := cluster.raftmq("topic", "resize", topic, "--queues", "3", "--groups", strconv.Itoa(*brokerGroups), "--yes", "--wait", settle.String(),
			"-n", cluster.namesrv, "--timeout", settle.String())
		if err != nil {
			err = fmt.Errorf("raftmq topic resize: %w: %s", err, out)
		}
		resized <- err
	}()
	for len(resized) == 0 {
		sendRound(50)
	}
	if err := <-resized; err != nil {
		t.Fatal(err)
	}
	sendRound(0)
	sendRound(0)
	eventually(t, delivered)
	t.Logf("%d messages were delivered in order", messageGroups*len(sent["key0"]))
}
