package tiercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// startMember runs a broker group of one member in this process, and archives three messages of the topic orders. It
// returns the member and its admin port.
func startMember(t *testing.T, store *memstore.Store) (*broker.Broker, string) {
	listen := func() net.Listener {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		harness.Must(t, err)
		return ln
	}
	ctx, routes, clients, raft, admin := t.Context(), listen(), listen(), listen(), listen()
	nameServers := []string{routes.Addr().String()}
	names, err := namesrv.New(namesrv.Options{Listener: routes, ReadyAfter: -1})
	harness.Must(t, err)
	b, err := broker.New(broker.Options{
		Cluster: "c", Name: "g", Node: "n0", Advertise: clients.Addr().String(), Listener: clients, NameServers: nameServers,
		FS: vfs.NewMem(), Dir: "/data", RealDir: vfs.MemDir(t), Tier: broker.TierOptions{Store: store},
		Raft: raftlog.Options{Listener: raft, Secret: []byte("the Raft secret of g"), SegmentBytes: 4 << 20,
			Peers: []raftlog.Peer{{Name: "n0", Address: raft.Addr().String()}}},
	})
	harness.Must(t, err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, run := range []func(context.Context) error{names.Run, b.Run, console.New(console.Options{Listener: admin, Brokers: []console.Member{b}}).Run} {
		running.Go(func() { _ = run(ctx) }) // one that ends early fails the commands
	}
	harness.Eventually(t, "the tier is on", func() bool { return b.Status().Tier.State == "on" })
	c, err := client.New(client.Options{NameServers: nameServers, Timeout: harness.Patience})
	harness.Must(t, err)
	defer c.Close()
	harness.Must(t, c.Admin().CreateTopicAt(ctx, clients.Addr().String(), client.TopicSpec{Name: "orders", ReadQueues: 1}))
	producer := c.NewProducer(client.ProducerOptions{RetryFor: harness.Patience})
	for range 3 {
		_, err := producer.SendTo(ctx, client.Queue{Topic: "orders", Broker: "g"}, &client.Message{Topic: "orders", Body: []byte("x")})
		harness.Must(t, err)
	}
	boundary, err := b.Boundary(ctx)
	harness.Must(t, err)
	harness.Eventually(t, "the messages are archived", func() bool { return b.State().Archive().Boundary >= boundary })
	return b, admin.Addr().String()
}

func TestAnOperatorFindsAndSkipsAMissingObject(t *testing.T) {
	store := &memstore.Store{}
	b, admin := startMember(t, store)
	archive := b.State().Archive()
	object := archive.Name.DataName(archive.Intervals[len(archive.Intervals)-1].Upload, 1, 0)
	step := func(line string, code int, says ...string) {
		t.Helper()
		r := commandtest.Family(New).Run(t, nil, append(strings.Fields("tier "+line), "--admin", admin)...)
		for _, text := range says {
			if said := strings.Join(strings.Fields(r.Stdout+r.Stderr), " "); r.Code != code || !strings.Contains(said, text) {
				t.Fatalf("%s: code %d, want %d with %q:\n%s", line, r.Code, code, text, r.Stdout+r.Stderr)
			}
		}
	}
	step("status --topics", 0, "g on", string(archive.Name), "orders g")
	step("status -o json", 0, `"state": "on"`, `"members": { "n0": "on" }`, `"findings": []`)
	step("status --strict", 0, "g on")
	step("verify", 0, "g: ok; read")
	step("verify --until 2001-01-01", 0, "0 intervals")
	step("verify --since soon", 2, "is not a time")
	step("verify --since 1h --until 2h", 2, "is before --since")
	step("skip --yes "+object, 1, "no damage was found")
	step("skip --yes nonsense", 1, "has no object nonsense")

	harness.Must(t, store.Delete(t.Context(), object))
	store.SetFaults(func(r memstore.Request) (f memstore.Fault) { // so that the repair does not end
		if r.Method == "Put" && strings.Contains(r.Name, "/data-") {
			f.Delay = time.Hour
		}
		return f
	})
	step("verify --quick", 3, "DAMAGED "+object, "being uploaded again")
	step("verify -o json", 3, `"status": "damaged"`, `"`+object+`": `)
	step("status", 3, "critical: The archive of g has a damaged or missing object", object)
	step("skip --dry-run -o json "+object, 0, `"skipped": false`, `"topic": "orders"`)
	step("skip "+object, 2, "Consumers will pass over", "orders 0 ", "still on the members' disks", "nothing changed")
	step("skip --yes "+object, 0, object+" skipped")
	step("verify", 0, "g: ok")
	step("status", 0, "g on")
	step("take-over --yes", 0, "g owns archive")

	store.SetFaults(func(memstore.Request) memstore.Fault { return memstore.Fault{Err: errors.New("the store is down")} })
	step("verify -o json", 1, `"status": "incomplete"`, "the store is down")
	step("off", 2, "add --discard")
	step("off --discard", 2, "will be lost", "nothing changed")
	step("off --discard --yes", 0, "discarded", "begins a new archive")
	step("off --discard --yes", 1, "g has no archive")
	step("status --strict", 3, "the tier of g is starting on n0")
	step("verify", 1, "there is no archive to check")

	for _, change := range []string{"skipped an archived object", "took over the archive", "discarded the archive"} {
		harness.Eventually(t, "the audit log says: "+change, func() bool {
			resp, err := http.Get("http://" + admin + "/v1/groups/g/events")
			harness.Must(t, err)
			defer resp.Body.Close()
			events, err := io.ReadAll(resp.Body)
			harness.Must(t, err)
			return strings.Contains(string(events), change)
		})
	}
}

func TestAnInterruptedVerificationContinues(t *testing.T) {
	store := &memstore.Store{}
	b, admin := startMember(t, store)
	c, err := client.New(client.Options{NameServers: []string{admin}, Timeout: harness.Patience}) // it asks for no route
	harness.Must(t, err)
	defer c.Close()
	_, err = c.Invoke(t.Context(), b.Status().Address, protocol.CodeSendMessage, &protocol.SendMessageHeader{Topic: "orders"}, []byte("x"))
	harness.Must(t, err)
	boundary, err := b.Boundary(t.Context())
	harness.Must(t, err)
	harness.Eventually(t, "a further interval is archived", func() bool { return b.State().Archive().Boundary >= boundary })
	intervals, file := b.State().Archive().Intervals, filepath.Join(t.TempDir(), "progress")
	first, last := intervals[0].Upload.String(), intervals[len(intervals)-1].Upload.String()
	verify := func(down string) harness.Result {
		var slowed atomic.Bool
		store.SetFaults(func(r memstore.Request) (f memstore.Fault) {
			if strings.Contains(r.Name, down) {
				f.Err = errors.New("the store is down")
			} else if r.Method == "List" && strings.Contains(r.Name, first) && !slowed.Swap(true) {
				f.Delay = 2 * time.Second // which ends the first step
			}
			return f
		})
		return commandtest.Family(New).Run(t, nil, "tier", "verify", "--until", "2200-01-01", "--resume", file, "--admin", admin)
	}
	if r := verify(last); r.Code != 1 {
		t.Fatalf("%+v", r)
	}
	r := verify(first)
	if _, err := os.Stat(file); err == nil || r.Code != 0 || !strings.Contains(r.Stdout, fmt.Sprint(len(intervals), " intervals")) {
		t.Errorf("%+v; the file of the progress: %v", r, err)
	}
}
