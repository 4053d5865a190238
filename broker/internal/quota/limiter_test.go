package quota

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The member was the leader when the send was dispatched, but is not any more when the send reaches the Limiter.
func TestSendThatWaitsOnADeposedLeaderIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		records := &state.Access{Texts: map[string]string{"Quota:Topic:T": `{"sendMessages":10}`}}
		l := New(Options{Records: func() *state.Access { return records }, LeaderTerm: func() offset.Term { return 0 }})
		l.Reload()
		store := func(r *rpc.Request) { r.Succeed(nil, nil) }
		server := remoting.NewServer(remoting.ServerOptions{Handler: remoting.HandlerFunc(func(received *remoting.Request) {
			if r := (&rpc.Request{Request: received, Rule: &rpc.Rule{}, Deadline: received.Received.Add(SendWaitMax)}); l.AdmitSend(r,
				Send{Topic: "T", Messages: 10, Resume: store}) {
				store(r)
			}
		})})
		host := netsim.New().Host("broker")
		ln, err := host.Listen(":1")
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		running.Go(func() { l.Run(ctx) })
		running.Go(func() { _ = server.Serve(ctx, ln) })
		client := remoting.NewClient(remoting.ClientOptions{Dial: host.Dial})
		defer client.Close()
		for _, want := range []int32{protocol.Success, protocol.ServiceNotAvailable} { // the first send empties the bucket
			if resp, err := client.Invoke(ctx, "broker:1", &remoting.Command{Code: protocol.CodeSendMessageV2}); err != nil || resp.Code != want {
				t.Errorf("%+v, %v, want code %d", resp, err, want)
			}
		}
	})
}
