package rpc

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestConsumersDoNotWaitBehindSlowRequests(t *testing.T) {
	for _, slow := range []Rule{{Class: protocol.Produce, SearchesKeys: true}, {Class: protocol.Query}, {Class: protocol.Admin}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			w := NewWorkers()
			go w.Run(ctx)
			for w.Submit(&Request{Rule: &slow}, func() { <-ctx.Done() }) {
				synctest.Wait()
			}
			served := false
			w.Submit(&Request{Rule: &Rule{Class: protocol.Consume}}, func() { served = true })
			synctest.Wait()
			if !served {
				t.Errorf("a consumer waits behind requests of the class %v", slow.Class)
			}
		})
	}
}
