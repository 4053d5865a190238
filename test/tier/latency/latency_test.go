package latency

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/test/harness"
)

var (
	sendRate   = flag.Int("send-rate", 5000, "messages of 1 KiB per second")
	boundary   = flag.Int64("boundary", 32, "MiB of log from one snapshot point to the next")
	uploadRate = flag.Int64("upload-rate", 0, "tier.upload_rate in MiB; 0: its default")
)

const (
	messageBytes = 1024
	// inFlightMax keeps a machine that is too slow for the rate from collapsing under retries. It shows as latency
	// instead.
	inFlightMax = 1024
)

// BenchmarkSendDuringUploads sends at a fixed rate, with the same snapshot points in both cases. It reports the p99 of
// all sends, and with a tier also of those that began between a snapshot point and its upload's end. The store discards
// data objects, so the cost of HTTP and TLS is not included.
func BenchmarkSendDuringUploads(b *testing.B) {
	for _, tier := range []bool{false, true} {
		b.Run(fmt.Sprint("tier=", tier), func(b *testing.B) {
			var store objectstore.Store
			if tier {
				store = discardingStore{&memstore.Store{}}
			}
			members, cl := start(b, store)
			all, uploading := send(b, members, cl)
			b.ReportMetric(p99(all), "p99-ms")
			if len(uploading) > 0 {
				b.ReportMetric(p99(uploading), "uploading-p99-ms")
				b.ReportMetric(float64(len(uploading)), "uploading-sends")
			}
		})
	}
}

type discardingStore struct{ objectstore.Store }

func (s discardingStore) Put(ctx context.Context, name string, data []byte) error {
	if strings.Contains(name, "/data-") {
		data = nil
	}
	return s.Store.Put(ctx, name, data)
}

func p99(latencies []time.Duration) float64 {
	slices.Sort(latencies)
	return latencies[len(latencies)*99/100].Seconds() * 1000
}

// send measures each latency from the time at which the send was due, so that a stall counts for all the sends that it
// delays.
func send(b *testing.B, members []*broker.Broker, cl *client.Client) (all, uploading []time.Duration) {
	bodies := make([]byte, 8<<20)
	rand.Read(bodies)
	for i := range bodies {
		bodies[i] = 'a' + bodies[i]%16 // compresses to half
	}
	producer := cl.NewProducer(client.ProducerOptions{RetryFor: time.Minute})
	_, err := producer.Send(b.Context(), &client.Message{Topic: "load", Body: bodies[:1]})
	harness.Must(b, err)
	all, duringUpload := make([]time.Duration, b.N), make([]bool, b.N)
	var answered sync.WaitGroup
	var failure atomic.Pointer[error]
	inFlight := make(chan struct{}, inFlightMax)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	b.ResetTimer()
	for began, n := time.Now(), 0; n < b.N; <-tick.C {
		isBehind := isUploading(members)
		for ; n < b.N && n <= int(time.Since(began).Seconds()*float64(*sendRate)); n++ {
			i, due := n, began.Add(time.Duration(n)*time.Second/time.Duration(*sendRate))
			duringUpload[i] = isBehind
			inFlight <- struct{}{}
			answered.Add(1)
			producer.SendAsync(&client.Message{Topic: "load", Body: bodies[i*messageBytes%len(bodies):][:messageBytes]}, func(_ client.SendResult, err error) {
				all[i] = time.Since(due)
				if err != nil {
					failure.Store(&err)
				}
				<-inFlight
				answered.Done()
			})
		}
	}
	answered.Wait()
	b.StopTimer()
	if err := failure.Load(); err != nil {
		b.Fatal(*err)
	}
	for i, latency := range all {
		if duringUpload[i] {
			uploading = append(uploading, latency)
		}
	}
	return all, uploading
}

// isUploading reports whether a snapshot point waits to be archived.
func isUploading(members []*broker.Broker) bool {
	archive, boundaries := members[0].State().Archive(), members[0].State().Boundaries()
	return archive != nil && len(boundaries) > 0 && boundaries[len(boundaries)-1].Index > archive.Boundary
}

func listen(b *testing.B) net.Listener {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	harness.Must(b, err)
	return ln
}

// start runs a NameServer and a broker group until the benchmark ends.
func start(b *testing.B, store objectstore.Store) (members []*broker.Broker, cl *client.Client) {
	dir := b.TempDir()
	var running sync.WaitGroup
	b.Cleanup(running.Wait)
	nameServer := listen(b)
	server, err := namesrv.New(namesrv.Options{Listener: nameServer, ReadyAfter: -1})
	harness.Must(b, err)
	running.Go(func() { _ = server.Run(b.Context()) })
	nameServers := []string{nameServer.Addr().String()}

	var peers []raftlog.Peer
	raftListeners := []net.Listener{listen(b), listen(b), listen(b)}
	for i, ln := range raftListeners {
		peers = append(peers, raftlog.Peer{Name: fmt.Sprint("n", i), Address: ln.Addr().String()})
	}
	for i, peer := range peers {
		ln := listen(b)
		member, err := broker.New(broker.Options{
			Name: "g0", Node: peer.Name, Listener: ln, Advertise: ln.Addr().String(), NameServers: nameServers, Dir: dir + "/" + peer.Name, AutoCreateTopic: true,
			BoundaryBytes: *boundary << 20, Tier: broker.TierOptions{Store: store, UploadRate: *uploadRate << 20},
			Raft: raftlog.Options{Listener: raftListeners[i], Peers: peers, Secret: []byte("secret of the benchmark"), SegmentBytes: 64 << 20, ReserveBytes: 64 << 20},
		})
		harness.Must(b, err)
		running.Go(func() { _ = member.Run(b.Context()) })
		members = append(members, member)
	}
	ready, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	harness.Must(b, wait.Until(ready, func() bool {
		return !slices.ContainsFunc(members, func(m *broker.Broker) bool {
			s := m.Status()
			return !s.Serving || s.NameServers[nameServers[0]] != "ok" || (store != nil && s.Tier.State != "on")
		})
	}))
	cl, err = client.New(client.Options{NameServers: nameServers})
	harness.Must(b, err)
	b.Cleanup(func() { cl.Close() })
	return members, cl
}
