package contract

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/cli"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/test/simcluster"
)

var declaredTopics = flag.Int("declared-topics", 30, "number of plain topics in TestApplySurvivesAFailOver")

// expect runs a command as root, or as the user of --access-key, and returns its standard output. It checks the exit
// code, and that each of says is somewhere in the output or the errors.
func (c cluster) expect(code int, line, input string, says ...string) string {
	c.T.Helper()
	var out, errs strings.Builder
	host := c.Net.Host(simcluster.ClientHost)
	err := cli.Run(machine.With(c.Ctx, machine.Simulated{Dial: host.Dial, Listen: host.Listen}), command.Environment{
		Args: strings.Fields("raftmq " + line), Stdin: strings.NewReader(input), Stdout: &out, Stderr: &errs, Dial: host.Dial,
		Environ: []string{"NAMESRV_ADDR=" + c.NameServers[0], "ROCKETMQ_ACCESS_KEY=root", "ROCKETMQ_SECRET_KEY=" + password,
			"USUAL=" + password, "OTHER=0a1b2c3d4e5f6a7b"},
	})
	all := out.String() + errs.String()
	ok := invocation.ExitCode(err) == code && !strings.Contains(all, password)
	for _, text := range says {
		ok = ok && strings.Contains(all, text)
	}
	if !ok {
		c.T.Errorf("%s: exit code %d, want %d and %q:\n%s", line, invocation.ExitCode(err), code, says, all)
	}
	return out.String()
}

func (c cluster) expectOutput(line, want string) {
	c.T.Helper()
	if got := c.expect(0, line, ""); got != want {
		c.T.Errorf("%s printed\n%s\nwant\n%s", line, got, want)
	}
}

// advance lets virtual time pass, and the cluster come to rest.
func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

const noChanges = "0 created, 0 updated, 0 deleted"

func TestAnExportRebuildsItsCluster(t *testing.T) {
	exports := map[string]string{}
	simulate(t, simcluster.Shared(3, 1), func(c cluster) {
		for line := range strings.Lines(`topic create plain --queues 2 --retention 90m --dedup-window 2m --follower-aliases off --perm r
topic create 007 --dedup-window 0
topic create true --groups g1
topic create fifo --groups 2 --type FIFO --queues 3
topic create loose --groups 2 --type FIFO --ordered=false
topic create table --compacted
topic create uneven --queues 2
topic create uneven --queues 5 --broker g1
topic create chat --type LITE --lite-expiration 2h
topic produce chat --lite-topic a -m 1
mqadmin updateTopic -c DefaultCluster -t draining -r 4 -w 2 -o true -a +reserve.time=5,+queue.type=SimpleCQ
mqadmin updateStaticTopic -c DefaultCluster -t static -qn 5
group create billing --max-retries 0 --ordered --priority-factor 30
group pause billing
group create caches --message-model Broadcasting
group create canary --route-by-filter --filter-grace 24h
group create gateways --lite-parent chat --lite-mode exclusive
mqadmin updateSubGroup -c DefaultCluster -g old -q 2 -r -1 -w 2
user create shop
user update shop --disable
acl allow shop pub,sub Topic:p* Group:billing --from 10.0.0.1,10.1.0.0/16
acl deny shop all *
quota set User:shop --send-messages 100/min --send-bytes 10MiB
quota set Group:billing --consume-bytes 7kB/h`) {
			c.expect(0, strings.Replace(line, "DefaultCluster", c.Groups[0].Leader().Options().Cluster, 1), password)
		}
		for _, format := range []string{"yaml", "hcl", "json"} {
			exports[format] = c.expect(0, "export -o "+format, "", "100/min", "logical_queues", "layout", "exclusive", "10.1.0.0/16", "paused", "5h")
			c.expect(0, "apply -f - --prune", exports[format], noChanges)
		}
	})
	for _, format := range []string{"yaml", "hcl"} {
		simulate(t, simcluster.Shared(3, 1), func(c cluster) {
			empty := c.must("export")
			c.expect(0, "apply -f - --dry-run", exports[format], "+ topic plain", "+ rule shop *: deny all")
			c.expectOutput("export", empty)
			c.expect(0, "apply -f -", exports[format], "user shop has no password")
			c.expectOutput("export -o "+format, exports[format])
			c.expect(0, "apply -f - --prune", exports[format], noChanges)
			c.expect(0, "apply -f - --prune", empty, "- topic static", "- user shop")
			c.expectOutput("export", empty)
		})
	}
}

func TestARebuiltTopicKeepsItsSelector(t *testing.T) {
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		c.expect(0, "apply -f -", `topic: [{name: custom, compacted: true}, {name: enforced, compacted: true}, {name: undecided, compacted: true},
			{name: hash, ordered: true}, {name: jump, ordered: true, selector: jump}]`)
		c.must("topic produce custom -m x --key a --broker g0 --queue 0")
		c.must("topic produce enforced -m x --key a")
		advance(5 * time.Second)
		export := c.expect(0, "export", "", "selector: custom", "selector: enforced", "selector: jump")
		c.expect(0, "apply -f - --prune", "topic: []", "5 deleted")
		c.expect(0, "apply -f -", export, "5 created")
		c.expect(0, "apply -f -", export, noChanges)
		for _, name := range []string{"custom", "enforced", "undecided", "hash", "jump"} {
			if out := c.must("topic describe " + name); !strings.Contains(strings.Join(strings.Fields(out), " "), "selector "+name) {
				c.T.Errorf("want the selector %s:\n%s", name, out)
			}
		}
		c.expect(2, "apply -f -", `topic: [{name: custom, compacted: true, selector: enforced}]`, "it has the selector custom")
		c.expect(2, "apply -f -", `topic: [{name: other, ordered: true, selector: custom}]`, "a compacted one")
	})
}

func TestARebuiltLiteTopicKeepsItsSelector(t *testing.T) {
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		c.must("topic create jump --ordered --type LITE")
		c.must("topic create hash --ordered")
		c.must("topic update hash --type LITE")
		export := c.must("export")
		c.expect(0, "apply -f -", export, noChanges)
		c.expect(0, "apply -f - --prune", "topic: []", "2 deleted")
		c.expect(0, "apply -f -", export, "2 created")
		for _, name := range []string{"hash", "jump"} {
			if out := c.must("topic describe " + name); !strings.Contains(strings.Join(strings.Fields(out), " "), "selector "+name) {
				c.T.Errorf("want the selector %s:\n%s", name, out)
			}
		}
		c.expect(2, "apply -f -", `topic: [{name: other, compacted: true, selector: hash}]`, "a compacted one")
	})
}

func TestApplyChangesOnlyWhatDiffers(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "shop.secret")
	if err := os.WriteFile(secret, []byte(password+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		for _, step := range [][3]string{
			{"", `topic: [{name: a, queues: 2, retention: 24h, dedup_window: 120s, type: normal, broker_groups: g0}]`, "+ topic a"},
			{"", `topic: [{name: a, retention: 2d}]`, "retention 1d -> 2d, type NORMAL -> default"},
			{"", `topic: [{name: a, queues: 1, broker_groups: [g0, g1]}]`, "added to g1"},
			{"", `topic: [{name: b, ordered: true, layout: {g0: 3, g1: 2}}]`, "not in the file (topics: 1)"},
			{"", `group: [{name: g, paused: true, priority_factor: 5, attributes: {lite.sub.client.quota: 2000}}]`, "+ group g"},
			{"", `group: [{name: g, retry_policy: '{ "type": "EXPONENTIAL" }'}]`, "g: priority_factor 5 -> default, retry_policy"},
			{"", `group: [{name: g, max_retries: -1}]`, "-1 means no retries"},
			{"", `user: [{name: shop, password: "${OTHER}", rule: [{resource: "topic:a", allow: "SUB,pub", from: 10.0.0.9/8}]}]`, "pub,sub from 10.0.0.0/8"},
			{"", `user: [{name: shop, password_file: '` + secret + `'}]`, "~ user shop: password"},
			{"--prune", `user: [{name: shop, rule: [{resource: "Topic:b", allow: pub}, {resource: "Topic:b", deny: sub}]}]`, "- rule shop Topic:a"},
			{"", `quota: [{subject: "topic:a", send_messages: 60k/min, send_bytes: 1MiB}]`, "send_messages 1000/s"},
			{"", `quota: [{subject: "Topic:a", send_messages: 1000}]`, "send_bytes 1MiB/s -> default"},
			{"--prune", "topic \"b\" {}\r\n", "- topic a: with 0 messages"},
		} {
			c.expect(0, "apply -f - "+step[0], step[1], step[2])
			c.expect(0, "apply -f - "+step[0], step[1], noChanges)
		}
		c.expect(0, "topic produce b -m x --access-key shop", "")
		c.expect(0, "apply -f -", `{user: [{name: root, super: true, password: "${OTHER}"}, {name: z}], group: [{name: h}]}`, "2 created, 1 updated")
	})
}

func TestPruneKeepsTheProgressOfAMigration(t *testing.T) {
	simulate(t, simcluster.Shared(1, 1), func(c cluster) {
		for _, group := range []string{"raftmq_migrate", "raftmq_migrate_billing", "raftmq_migrated"} {
			c.must("group create " + group)
		}
		c.expect(0, "apply -f - --prune", "group: []", "- group raftmq_migrated", "1 deleted")
	})
}

func TestAWrongFileChangesNothing(t *testing.T) {
	simulate(t, simcluster.Shared(2, 1), func(c cluster) {
		c.expect(0, "apply -f -", `{topic: [{name: full}, {name: keyed, ordered: true, broker_groups: g0}], user: [{name: ops, password: "${USUAL}",
			rule: [{resource: "Cluster:*", allow: all}, {resource: "Topic:f*", allow: all}]}]}`)
		c.must("topic produce full -m x --count 16")
		c.must("topic produce keyed -m x")
		advance(70 * time.Second)
		before := c.must("export")
		const valid = "topic \"fine\" {}\n"
		for block, says := range map[string]string{
			`topic "a" { queus = 1 }`:                        `did you mean "queues"`,
			`topic "a" { queues = "many" }`:                  "-:2:",
			`topic "a b" {}`:                                 "illegal characters",
			`topic "fine" {}`:                                "declared twice",
			`topic "TBW102" {}`:                              "the brokers manage",
			`topic "a" { broker_groups = ["g11"] }`:          "did you mean g1?",
			`topic "a" { retention = "365d" }`:               "tier",
			`topic "a" { attributes = { colour = "red" } }`:  "[colour] is unknown",
			`topic "full" { compacted = true }`:              "cannot be changed",
			`topic "full" { queues = 1 }`:                    "--allow-loss",
			`topic "full" { perm = "w" }`:                    "--allow-loss",
			`topic "full" { retention = "1m" }`:              "expires 8 messages",
			`topic "full" { broker_groups = ["g0"] }`:        "topic resize",
			`topic "keyed" { queues = 9 }`:                   "topic resize",
			`topic "keyed" { broker_groups = ["g0", "g1"] }`: "topic resize",
			`topic "keyed" { type = "PRIORITY" }`:            "could overtake",
			`group "g" { retry_queues = 99 }`:                "allowed are 0 to 64",
			`user "u" { password = "` + password + `" }`:     "must not be written",
			`user "u" { password = "${UNSET}" }`:             "UNSET is not set",
			`user "u" { password_file = "missing" }`:         "missing",
			`user "root" {}`:                                 "lose super",
			`quota "Topic:ful" { send_bytes = 1 }`:           "did you mean full?",
			`quota "Group:g" { send_bytes = 1 }`:             "cannot have a limit for sending",
		} {
			c.expect(2, "apply -f -", valid+block, says, "nothing was changed")
		}
		c.expect(2, "apply -f - --access-key ops", valid+`topic "other" {}`, "no permission")
		c.expect(2, "apply -f - --access-key ops", valid+"user \"root\" {\nsuper = true\npassword = \"${USUAL}\"\n}", "super user")
		c.expect(2, "apply -f - --prune", "# nothing\n", "declares no")
		c.expectOutput("export", before)
		c.expect(0, "apply -f - --allow-loss", `topic "full" { queues = 1 }`, "would be hidden", "1 updated")
	})
}

func TestApplySurvivesAFailOver(t *testing.T) {
	var file strings.Builder
	for i := range *declaredTopics {
		fmt.Fprintf(&file, "topic \"t%d\" {}\n", i)
	}
	for i := range 5 {
		fmt.Fprintf(&file, "topic \"o%d\" { ordered = true }\ntopic \"p%[1]d\" { broker_groups = \"g1\" }\ngroup \"g%[1]d\" {}\nuser \"u%[1]d\" {}\n", i)
	}
	for _, trigger := range []string{"t0", "o0"} {
		simulate(t, simcluster.Shared(2, 3), func(c cluster) {
			leader, applied := c.Groups[0].Leader(), make(chan struct{})
			state := c.Groups[0].State()
			c.Go(func() {
				defer close(applied)
				c.expect(0, "apply -f - --timeout 1m", file.String())
			})
			for state.Topic(trigger) == nil && !c.T.Failed() {
				advance(100 * time.Microsecond)
			}
			leader.Node.Crash()
			<-applied
			c.expect(0, "apply -f - --timeout 1m", file.String(), noChanges)
		})
	}
}
