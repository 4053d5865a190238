package proxy

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/raftmq/raftmq/internal/netsim"
)

// TestRN7_SendsThatWaitAreBounded (R-N7). While nobody can store messages, those that wait must not fill the memory.
func TestRN7_SendsThatWaitAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := netsim.New()
		ln, err := network.Host("proxy").Listen(":8081")
		if err != nil {
			t.Fatal(err)
		}
		silent := func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		p, err := New(Options{Listener: ln, NameServers: []string{"ns:9876"}, Dial: silent, UnansweredBytesMax: 10_000})
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		running.Go(func() { _ = p.Run(ctx) })
		conn, err := grpc.NewClient("passthrough:///proxy:8081", grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(network.Host("app").Dial))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		app := pb.NewMessagingServiceClient(conn)

		// begin sends a message of some bytes. Its code comes when it is answered.
		begin := func(size int) <-chan pb.Code {
			code := make(chan pb.Code, 1)
			running.Go(func() {
				ctx, cancel := context.WithTimeout(as(ctx, "producer"), 3*time.Second)
				defer cancel()
				m := newMessage("T", "a")
				m.Body = make([]byte, size)
				resp, _ := app.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{m}})
				code <- resp.GetStatus().GetCode()
			})
			time.Sleep(10 * time.Millisecond) // it arrives
			return code
		}
		first := begin(6_000)
		began := time.Now()
		if code := <-begin(6_000); code != pb.Code_TOO_MANY_REQUESTS || time.Since(began) > 100*time.Millisecond {
			t.Errorf("one too many is answered %v after %v", code, time.Since(began))
		}
		small := begin(1_000)
		for what, code := range map[string]<-chan pb.Code{"the first": first, "a small one": small} {
			if code := <-code; code != pb.Code_PROXY_TIMEOUT {
				t.Errorf("%s is answered %v", what, code)
			}
		}
		if code := <-begin(20_000); code != pb.Code_PROXY_TIMEOUT {
			t.Errorf("a large one alone is answered %v", code)
		}
	})
}
