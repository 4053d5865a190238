package contract

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// expectBodies checks what topic consume --until-end prints, in sorted order.
func (c cluster) expectBodies(args, want string) {
	c.T.Helper()
	got := strings.Fields(c.expect(0, "topic consume --until-end -o raw "+args, ""))
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		c.T.Errorf("topic consume %s printed %q, want %s", args, got, want)
	}
}

func TestPipes(t *testing.T) {
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		c.expect(0, "apply -f -", `topic: [{name: a, queues: 2}, {name: b, queues: 2}, {name: blob}, {name: keyed, ordered: true},
			{name: chat, type: LITE}, {name: chat2, type: LITE}]`)
		c.expectBodies("a", "")
		for i := range 8 {
			c.must(fmt.Sprintf("topic produce a -m %d --tag t%d --key k%d --property p=q", i, i/2, i%2))
			advance(time.Second)
		}
		c.must("topic produce a -m 8 --delay 20s")
		c.expectBodies("a --count 100", "0 1 2 3 4 5 6 7")
		c.expectOutput("topic consume a --last 3 -o raw", "5\n6\n7\n")
		c.expectOutput(`topic consume a --last 1 --tags t0 -o raw --delimiter \0`, "1\x00")
		c.expectBodies("a --group g", "0 1 2 3 4 5 6 7")
		c.expectBodies("a --group filtered --tags t1", "2 3")
		c.expectOutput("topic consume a --last 1 --until-end=false --count 2 -o raw", "7\n8\n")
		c.expectBodies("a --group g", "8")
		c.expectBodies("a --group g", "")

		dump := c.must("topic consume a --until-end -o json")
		c.expect(0, "topic produce b --input json --keep-queue", dump)
		sorted := func(topic string) []string { return slices.Sorted(strings.Lines(c.must("topic consume -e " + topic))) }
		if a, b := sorted("a"), sorted("b"); !slices.Equal(a, b) {
			c.T.Errorf("the copy of %q is %q", a, b)
		}
		c.expect(0, "topic consume b --last 1 --tags t3 -o json", "", `"KEYS":"k`, `"p":"q"`)
		sent := c.expect(0, "topic produce keyed -i json", c.must("topic consume a -e -o json --tags t0||t1"))
		queues := regexp.MustCompile(`broker=\S+ queue=\d+`).FindAllString(sent, -1)
		slices.Sort(queues)
		if len(slices.Compact(queues)) != 2 {
			c.T.Errorf("two keys went to %q", queues)
		}
		c.must("topic produce chat --lite-topic s -m hi")
		c.expect(0, "topic produce chat2 -i json", c.must("topic consume chat -e -o json"))
		c.expect(0, "light consume chat2/s --count 1 --timeout 5s", "", "hi")

		const blob = "\xff\xfe\x00\r\n\r"
		c.expect(0, "topic produce blob --delimiter=", blob)
		c.expect(0, "topic produce blob -i json", c.must("topic consume blob -e -o json"))
		c.expectOutput("topic consume blob -e -o raw --delimiter=", blob+blob)
		for _, wrong := range []string{`{"bdy":"x"}`, `{"body":"x"`, `{"unreadable":"why"}`, `{"body":"!","encoding":"base64"}`, `{}`} {
			c.expect(1, "topic produce blob -i json", "{\n\"body\": \"x\"\n}\n"+wrong, "message 2 of the input")
		}
		c.must("group pause g")
		c.must("topic produce a -m 9")
		c.expect(1, "topic consume a -e --group g", "", "no permission")
	})
}

func TestAReaderOfATopicCanBrowseButNotCommit(t *testing.T) {
	simulate(t, simcluster.Shared(1, 1), func(c cluster) {
		c.expect(0, "apply -f -", `{topic: [{name: a}, {name: b}], user: [{name: u, password: "${USUAL}", rule: [{resource: "Topic:a", allow: sub}]}]}`)
		c.must("topic produce a -m x --delay 2s")
		c.expect(0, "topic consume a --count 1 --timeout 9s --access-key u", "")
		c.expectBodies("a --access-key u", "x")
		c.expect(1, "topic consume b -e --access-key u", "", "Topic:b")
		c.expect(1, "topic consume a -e --group g --access-key u", "", "Group:g")
		c.expect(1, "topic trim a --to last --yes --access-key u", "", "Topic:a")
		pull := client.PullRequest{Queue: client.Queue{Topic: "a", Broker: "g0"}, Commit: 0}
		_, err := c.NewClient("u", password).NewPullConsumer(message.ToolsConsumerGroup).Pull(c.Ctx, pull)
		c.Refused(err, "Group:TOOLS_CONSUMER")

		for rule, denies := range map[string]bool{
			`"Group:TOOLS_CONSUMER", deny: sub`: true, `"Group:TOOLS*", deny: all`: true, `"*", deny: sub, default: true`: true,
			`"Group:other", deny: sub`: false, `"Group:*", deny: delete`: false, `"Group:*", deny: sub, from: 192.0.2.1`: false,
		} {
			c.expect(0, "apply -f - --prune", `user: [{name: u, rule: [{resource: "Topic:a", allow: sub}, {resource: `+rule+`}]}]`)
			if denies {
				c.expect(1, "topic consume a -e --access-key u", "", "Group:TOOLS_CONSUMER")
			} else {
				c.expectBodies("a --access-key u", "x")
			}
		}
	})
}

func TestTrimUpdateAndDescribe(t *testing.T) {
	simulate(t, simcluster.Shared(2, 3), func(c cluster) {
		c.expect(0, "apply -f -", `{topic: [{name: a, queues: 1}, {name: table, compacted: true}, {name: one, broker_groups: g1}], group: [{name: pop}]}`)
		c.expect(0, "topic update one --queues 9 --retention 2h", "", "topic one: read queues 8 -> 9")
		c.expect(0, "topic update a --dedup-window 5s --broker g1", "")
		c.expect(0, "topic describe a", "", "0s (default) in g0", "5s in g1", "UNSPECIFIED (default)")
		c.expect(2, "topic update a", "", "nothing to change")

		c.expect(0, "topic produce a --broker g0", "0\r1\r2\r")
		c.must("group reset slow --topic a --to first")
		advance(10 * time.Second)
		c.must("topic produce a --broker g0 -m 3 -m 4")
		c.must("topic produce a --broker g1 -m 5")
		c.expect(0, "topic trim a --to last --dry-run", "", "6 messages would be deleted", "slow has 6 messages")
		c.expect(2, "topic trim a --to last", "n\n", "nothing deleted")
		c.expect(2, "topic trim a --to 99 --yes", "", "no queue has this offset")
		c.expect(1, "topic trim table --to last --yes", "", "compacted")
		c.expect(0, "topic trim a --to 1 --queue g0/0", "y\n", "1 messages deleted")
		c.expect(0, "topic trim a --to 5s --yes", "", "2 messages deleted")
		c.expectBodies("a --group slow", "3 4 5")

		pop := &protocol.PopMessageHeader{ConsumerGroup: "pop", Topic: "a", QueueID: -1, MaxMsgNums: 1, InvisibleTime: 600_000, BornTime: time.Now().UnixMilli()}
		_, err := c.Client.Invoke(c.Ctx, c.Groups[1].Leader().Address, protocol.CodePopMessage, pop, nil)
		c.Must(err)
		c.Groups[0].Leader().Node.Crash()
		c.expect(1, "topic trim a --to last --yes --timeout 1m", "", "2 messages deleted", "1 messages stay")
		c.must("topic produce a --broker g0 -m 6")
		c.expectBodies("a", "5 6")
		c.must("topic trim a --to last --broker g0 --yes")
		c.expectBodies("a --group slow --timeout 1m", "")
	})
}

func TestTrimAndPipesCoverTheKindsOfTopics(t *testing.T) {
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		for name, keys := range map[string]string{"static": "logical_queues: 3", "keyed": "ordered: true", "placed": "broker_groups: g1"} {
			c.expect(0, "apply -f -", fmt.Sprintf("topic: [{name: %s, %s}]", name, keys))
			c.expect(0, "topic produce "+name, "0\n1\n2\n3\n")
			advance(10 * time.Second)
			c.expect(0, "topic produce "+name, "4\n")
			c.expect(0, "topic trim "+name+" --to 5s --yes", "", "4 messages deleted")
			c.expect(0, "topic produce "+name+" -i json --keep-queue", c.expect(0, "topic consume -e -o json "+name, ""))
			c.expectBodies(name, "4 4")
			c.expect(0, "topic update "+name+" --perm r", "")
			c.expect(0, "topic trim "+name+" --to last --yes", "", "2 messages deleted")
		}
	})
}

func TestMistypedNamesAreReportedAtOnce(t *testing.T) {
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		c.expect(0, "apply -f -", `{topic: [{name: orders}, {name: chat, type: LITE}], group: [{name: billing}, {name: gateways, lite_parent: chat}],
			user: [{name: shop, rule: [{resource: "Topic:orders", allow: pub}]}]}`)
		c.must("topic produce chat --lite-topic a -m 1")
		for _, kind := range []struct {
			code        int
			says, lines string
		}{
			{1, "did you mean orders?", `topic describe ordres; topic update ordres --perm r; topic delete ordres --yes; topic trim ordres --to last;
				topic produce ordres -m x; topic consume ordres; topic consume ordres -e; topic expand ordres; topic resize ordres --queues 4;
				group lag billing --topic ordres; group reset billing --topic ordres --to last; light list ordres; quota set Topic:ordres --send-bytes 1;
				mqadmin topicStatus -t ordres; mqadmin topicRoute -t ordres; mqadmin sendMessage -t ordres -p x`},
			{1, "did you mean billing?", `group describe biling; group lag biling; group pause biling; group delete biling --yes; group reset biling --to last;
				group reset biling --topic orders --to last --create=false; group reset biling --topic chat/a --to last; dlq list biling; dlq export biling;
				dlq resend biling; dlq purge biling --yes; quota delete Group:biling; mqadmin consumerProgress -g biling`},
			{1, "did you mean shop?", `user update shopp --disable; acl allow shopp pub Topic:orders; acl delete shopp --all; quota set User:shopp --send-bytes 1`},
			{1, "did you mean g1?", `topic create orders --broker g11; topic produce orders -m x --broker g11; group reset billing --to last --broker g11`},
			{1, "light", `group reset gateways --topic chat/b --to last; group reset gateways --topic chat/a --to 9`},
			{0, "did you mean", `user delete shopp; acl list shopp; acl delete shop Topic:ordres; acl allow shop sub Group:biling;
				mqadmin deleteUser -c CLUSTER -u shopp; mqadmin deleteTopic -c CLUSTER -t ordres; mqadmin deleteSubGroup -c CLUSTER -g biling`},
			{0, "-1 means", `mqadmin updateSubGroup -c CLUSTER -g billing -r -1; mqadmin updateTopic -c CLUSTER -t orders -a +reserve.time=-1`},
			{0, "did not exist and was created", `group reset biling --topic orders --to last`},
		} {
			for line := range strings.SplitSeq(strings.ReplaceAll(kind.lines, "CLUSTER", c.Groups[0].Leader().Options().Cluster), ";") {
				began := time.Now()
				c.expect(kind.code, line, "", kind.says)
				if time.Since(began) > time.Second {
					c.T.Errorf("%s took %v", line, time.Since(began))
				}
			}
		}
	})
}
