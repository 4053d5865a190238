package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// TestMessagesByHand sends and reads messages as one does from a shell, and gives a bench a fault that it does not
// reach.
func TestMessagesByHand(t *testing.T) {
	c := newRejoinClusterWith(t, commandtest.StableTimeout)
	t.Run("what was printed is consumed", func(t *testing.T) {
		harness.MustRun(t, "topic", "create", "counted", "--queues", "3", "-n", c.namesrv)
		harness.MustRun(t, append([]string{"topic", "produce", "counted", "-n", c.namesrv}, strings.Fields("-m a -m b -m c -m d -m e -m f -m g")...)...)
		times := map[string]int{}
		for _, count := range []string{"2", "1", "3", "1"} {
			out := harness.MustRun(t, "topic", "consume", "counted", "--group", "counting", "--from", "first", "--count", count, "--timeout", "20s", "-n", c.namesrv)
			if lines := strings.Count(out, "\n"); fmt.Sprint(lines) != count {
				t.Errorf("%d lines for --count %s", lines, count)
			}
			for line := range strings.Lines(out) {
				times[strings.Fields(line)[1]]++
			}
		}
		if fmt.Sprint(times) != "map[a:1 b:1 c:1 d:1 e:1 f:1 g:1]" {
			t.Errorf("printed %v", times)
		}
		if out := harness.MustRun(t, "topic", "describe", "%RETRY%counting", "-n", c.namesrv, "-o", "json"); !strings.Contains(out,
			`"messages":0`) && !strings.Contains(out, `"messages": 0`) {
			t.Errorf("messages were sent to the retry topic: %s", out)
		}
	})
	t.Run("priorities", func(t *testing.T) {
		harness.MustRun(t, "topic", "create", "jobs", "--type", "PRIORITY", "--queues", "4", "-n", c.namesrv)
		if out := harness.MustRun(t, "topic", "produce", "jobs", "-m", "urgent", "--priority", "2", "-n", c.namesrv); !strings.Contains(out, " queue=2 ") {
			t.Errorf("topic produce: %s", out)
		}
		if out := harness.MustRun(t, "topic", "describe", "jobs", "-n", c.namesrv); !strings.Contains(out, "priorities: 0 to 3 in ") {
			t.Errorf("topic describe: %s", out)
		}
		harness.MustRun(t, "group", "create", "workers", "--priority-factor", "90", "-n", c.namesrv)
		if out := harness.MustRun(t, "mqadmin", "getConsumerConfig", "-g", "workers", "-n", c.namesrv); !strings.Contains(out, "{priority.factor=90}") {
			t.Errorf("getConsumerConfig: %s", out)
		}
	})
	t.Run("lite topics and light queues", func(t *testing.T) { useLightQueuesByHand(t, c.namesrv) })
	t.Run("follower aliases", func(t *testing.T) {
		for _, step := range []struct {
			flag string
			off  bool
		}{{"--follower-aliases=off", true}, {"--queues=9", true}, {"--follower-aliases=on", false}} {
			harness.MustRun(t, "topic", "create", "plain", step.flag, "-n", c.namesrv)
			for format, text := range map[string]string{"table": "follower aliases: off in ", "json": `"follower_aliases":`} {
				if out := harness.MustRun(t, "topic", "describe", "plain", "-o", format, "-n", c.namesrv); strings.Contains(out, text) != step.off {
					t.Errorf("after %s: %s", step.flag, out)
				}
			}
		}
		if r := raftmqWith(t, nil, "", "topic", "create", "plain", "--follower-aliases=2", "-n", c.namesrv); r.Code != 2 ||
			!strings.Contains(r.Stderr, "use on or off") {
			t.Errorf("a wrong value: %+v", r)
		}
	})
	t.Run("retention", func(t *testing.T) {
		for _, step := range []struct{ flag, want string }{{"--retention=1h30m", "90m"}, {"--queues=9", "90m"},
			{"--retention=2d", "2d"}, {"--retention=default", ""}} {
			harness.MustRun(t, "topic", "create", "brief", step.flag, "-n", c.namesrv)
			for format, text := range map[string]string{"table": "retention: " + step.want, "json": `"retention":`} {
				if out := harness.MustRun(t, "topic", "describe", "brief", "-o", format, "-n", c.namesrv); strings.Contains(out, text) != (step.want != "") {
					t.Errorf("after %s: %s", step.flag, out)
				}
			}
		}
		for value, want := range map[string]string{"72": `needs a unit; write "72h"`, "30s": "from 1m", "3M": "minutes or months", "30d": "configure a tier"} {
			if r := raftmqWith(t, nil, "", "topic", "create", "brief", "--retention", value, "-n", c.namesrv); r.Code == 0 || !strings.Contains(r.Stderr, want) {
				t.Errorf("--retention %s: %+v", value, r)
			}
		}
	})
	t.Run("blank lines", func(t *testing.T) {
		r := raftmqWith(t, nil, "one\n\n\r\ntwo\n", "topic", "produce", "orders", "-n", c.namesrv)
		if r.Code != 0 || strings.Count(r.Stdout, "SEND_OK") != 2 || !strings.Contains(r.Stderr, "blank lines skipped: 2") {
			t.Errorf("got %+v", r)
		}
	})
	t.Run("NameServers as people write them", func(t *testing.T) {
		for _, list := range []string{c.namesrv + "\n", " " + c.namesrv + " ; ", c.namesrv + "," + c.namesrv, "http://" + c.namesrv} {
			if r := raftmq(t, []string{"NAMESRV_ADDR=" + list}, "topic", "produce", "orders", "-m", "x"); r.Code != 0 {
				t.Errorf("%q: %+v", list, r)
			}
		}
	})
	t.Run("a run that is over before its fault", func(t *testing.T) {
		r := harness.Run(t, "bench", "failover", "--dir", c.dir, "-n", c.namesrv, "--messages", "200", "--at", "2m", "--no-progress")
		if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, `the fault "kill leader" was not injected: the run was over before`) {
			t.Errorf("got %+v", r)
		}
	})
}

func TestWhatIsNoMessageAndNoAddressIsRefused(t *testing.T) {
	if r := raftmq(t, nil, "topic", "produce", "orders", "-m", ""); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "a message needs a body") {
		t.Errorf("got %+v", r)
	}
	for _, list := range []string{"ns", "ns:port", ";"} {
		r := raftmq(t, []string{"NAMESRV_ADDR=" + list}, "topic", "produce", "orders", "-m", "x")
		if r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "host:port") || !strings.Contains(r.Stderr, "NAMESRV_ADDR") {
			t.Errorf("%q: %+v", list, r)
		}
	}
}

func useLightQueuesByHand(t *testing.T, namesrv string) {
	for _, step := range []struct {
		args       string
		code       int
		has, lacks string // in the output or the error
	}{
		{"topic create chat --type LITE --lite-expiration 2h -o json", 0, `"lite.topic.expiration": "120"`, ""},
		{"topic create chat --lite-expiration 90s", 2, "whole minutes", ""},
		{"group create gateways --lite-mode exclusive", 2, "bound to a parent topic", ""},
		{"group create gateways --lite-parent chat", 0, "lite topics of chat (shared)", ""},
		{"group create gateways --lite-mode wildcard", 0, "lite topics of chat (wildcard)", ""},
		{"topic produce chat -m first -m second --lite-topic a1", 0, "SEND_OK", ""},
		{"topic produce chat -m other --lite-topic b1", 0, "SEND_OK", ""},
		{"topic produce chat -m x --lite-topic a/b", 2, "1 to 64", ""},
		{"topic produce orders -m x --lite-topic a1", 1, "LITE", ""},
		{"topic produce orders -m listed --light-queue alice,%LMQ%bob", 0, "SEND_OK", ""},
		{"light list chat --limit 1", 0, "--after chat/a1", "b1"},
		{"light list chat --after chat/a1", 0, "chat/b1", "a1"},
		{"light list chat --prefix b -o json", 0, `"lite_topic": "b1"`, "a1"},
		{"light list --prefix al", 0, "%LMQ%alice", "bob"},
		{"light list none", 1, "there is no topic none", ""},
		{"light describe chat/a1 -o json", 0, `"lag": 2`, ""},
		{"light describe chat/a1", 0, "SUBSCRIBER", ""},
		{"group describe gateways -o json", 0, `"lite_mode": "wildcard"`, ""},
		{"light consume chat/a1 --count 2 --timeout 1m", 0, " second\n", "other"},
		{"light consume bob --count 1 --timeout 1m", 0, " listed\n", ""},
		{"light consume chat/a.b --timeout 1m", 1, "reserved for lite topics", ""},
		{"light delete chat/a1", 2, "nothing deleted", ""},
		{"light delete chat/a1 --yes", 0, "chat/a1 deleted", ""},
		{"light describe chat/a1", 1, "there is no lite topic", ""},
		{"light list", 0, "chat/b1", "chat/a1"},
		{"group create gateways --lite-parent=", 0, "exists", "lite topics"},
	} {
		r := raftmqWith(t, nil, "", append(strings.Fields(step.args), "-n", namesrv)...)
		if out := r.Stdout + r.Stderr; r.Code != step.code || !strings.Contains(out, step.has) || (step.lacks != "" && strings.Contains(out, step.lacks)) {
			t.Errorf("%s: %+v", step.args, r)
		}
	}
}
