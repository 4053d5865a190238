package migrate

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// wantNeeds runs --can-stop with flags, and compares its exit code and the kinds and counts that it does not ignore.
func wantNeeds(t *testing.T, old, new *cluster, flags string, want ...string) {
	t.Helper()
	r := harness.Run(t, append([]string{"migrate", "--from", old.namesrv, "--to", new.namesrv, "-o", "json", "--can-stop"}, strings.Fields(flags)...)...)
	var c Check
	if err := json.Unmarshal([]byte(r.Stdout), &c); err != nil {
		t.Fatalf("%v in %+v", err, r)
	}

	var got []string
	for _, n := range c.Needs {
		if !n.Ignored {
			got = append(got, fmt.Sprint(n.Kind, " ", n.Count))
		}
	}
	code := 0
	if len(want) > 0 {
		code = command.ExitUnhealthy
	}
	if !slices.Equal(got, want) || r.Code != code || c.CanStop != (code == 0) || len(c.Unseen) == 0 {
		t.Errorf("--can-stop %s: exit code %d and %+v, want %q", flags, r.Code, c, want)
	}
}

func (c *cluster) run(line string) {
	c.t.Helper()
	harness.MustRun(c.t, append(strings.Fields(line), "-n", c.namesrv)...)
}

// sendBack fails the first unread message of a group. The delay level -1 makes it a dead letter.
func (c *cluster) sendBack(group, topic string, level int32) {
	c.t.Helper()
	h := &protocol.SendBackHeader{Group: group, Offset: int64(c.unread(group, topic)[0].PhysicalOffset), DelayLevel: level, MaxReconsumeTimes: 16}
	_, err := c.Invoke(c.t.Context(), leader(c.t, c), protocol.CodeConsumerSendMsgBack, h, nil)
	harness.Must(c.t, err)
}

func TestWhetherAClusterCanBeStopped(t *testing.T) {
	old, new := startTwo(t)
	old.create("T", "moved", "stayed")
	old.send("T", "1", "2")
	old.reads("moved", "T", 0)
	old.sendBack("moved", "T", -1)
	wantNeeds(t, old, new, "old", "dead_letters 1", "not_copied 2", "not_copied 0")

	once(t, old.Client, new.Client)
	wantNeeds(t, old, new, "old")
	wantNeeds(t, old, new, "new") // it has nothing but copies

	old.run("topic trim T --to last --yes")
	wantNeeds(t, old, new, "new", "unread 2") // whose originals are gone
	new.reads("moved", "T", 2)

	new.send("T", "direct")
	new.sendBack("moved", "T", -1)
	wantNeeds(t, old, new, "new", "dead_letters 1", "unread 1")
	const ignoring = "new --ignore-dead-letters"
	new.reads("moved", "T", 3)
	wantNeeds(t, old, new, ignoring)

	old.reads("stayed", "T", 2) // the new cluster does not know that it reads the topic
	wantNeeds(t, old, new, ignoring, "unread 3")
	new.reads("stayed", "T", 3)

	new.create("unsubscribed")
	new.send("unsubscribed", "1")
	wantNeeds(t, old, new, ignoring, "unread 1")

	new.reads("moved", "unsubscribed", 0)
	new.sendBack("moved", "unsubscribed", 18)
	new.sendPending("T")
	new.holdsMessages("moved", "unsubscribed")
	wantNeeds(t, old, new, ignoring, "client 0", "unread 1", "open_transactions 1", "timed 1", "delay_levels 2")
}

func TestAForwardedMessageIsNoCopy(t *testing.T) {
	old, new := startTwo(t)
	old.create("T", "moved")
	old.send("T", "1")
	old.reads("moved", "T", 0)
	once(t, old.Client, new.Client)

	origin, _ := message.Property(new.unread("moved", "T")[0].Properties, PropertyOrigin)
	new.create("U")
	forwarded := &client.Message{Topic: "U", Body: []byte("2"), Properties: map[string]string{PropertyOrigin: origin}}
	_, err := new.NewProducer(client.ProducerOptions{}).Send(t.Context(), forwarded)
	harness.Must(t, err)
	wantNeeds(t, old, new, "new", "unread 1")
}

func TestTheOldClusterCanBeCheckedAfterTheFinish(t *testing.T) {
	old, new := startTwo(t)
	old.create("T", "stayed")
	once(t, old.Client, new.Client)
	harness.MustRun(t, "migrate", "--from", old.namesrv, "--to", new.namesrv, "--finish")
	wantNeeds(t, old, new, "old")

	old.send("T", "1")
	old.holdsMessages("stayed", "T")
	wantNeeds(t, old, new, "old", "client 0")
}

func TestWhatCannotBeCountedKeepsTheOldCluster(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	old.change(func() {
		old.config = "timerRocksDBEnable=true"
		old.refuses[protocol.CodeGetAllProducerInfo] = protocol.RequestCodeNotSupported
	})
	wantNeeds(t, &cluster{namesrv: old.addr}, new, "old", "unknown 0")
}

func TestCanStopRefusesWhatItWouldIgnore(t *testing.T) {
	for _, flags := range []string{"--can-stop=", "--can-stop both", "--can-stop new --topic T", "--can-stop old --finish", "--ignore-dead-letters"} {
		cmd := New(command.Environment{})
		harness.Must(t, cmd.ParseFlags(strings.Fields(flags)))
		if err := cmd.RunE(cmd, nil); !strings.Contains(fmt.Sprint(err), "--can-stop") {
			t.Errorf("%s: %v", flags, err)
		}
	}
}

func TestDryRunNamesAStoppedBroadcaster(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	old.change(func() {
		old.groups = []string{"caches"}
		old.store("prices", 0, "1")
		old.commit("caches@broadcast", "prices", 1)
	})
	m := NewMirror(old.Client, new.Client, Options{})
	m.census.settle = 0
	r, err := m.Compare(t.Context())
	harness.Must(t, err)
	if got := fmt.Sprint(r.Differences); !strings.Contains(got, "caches: it has broadcast topic prices") {
		t.Errorf("the differences are %s", got)
	}
}
