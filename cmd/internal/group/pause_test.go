package group

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

func TestPauseRefusesPullsUntilResume(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	c.MustClient("topic", "create", "orders", "--queues", "1")
	c.MustClient("topic", "produce", "orders", "-m", "m0")
	if r := c.Client("group", "pause", "billing"); r.Code != 1 || !strings.Contains(r.Stderr, "no such consumer group") {
		t.Fatalf("pause of a missing consumer group: %+v", r)
	}
	c.MustClient("group", "create", "billing", "--max-retries", "3")
	reader, err := client.New(client.Options{NameServers: []string{c.Namesrv}})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	pull := func() (pulled client.PullResult, err error) {
		harness.Eventually(t, "an answer to the pull", func() bool {
			route, failed := reader.Route(t.Context(), "orders")
			if failed != nil {
				return false
			}
			pulled, err = reader.NewPullConsumer("billing").Pull(t.Context(), client.NewPullRequest(route.ReadQueues()[0], 0))
			return err == nil || client.IsCode(err, protocol.NoPermission)
		})
		return pulled, err
	}

	if out := c.MustClient("group", "pause", "billing", "-o", "json"); !strings.Contains(out, `"enabled": false`) {
		t.Errorf("pause printed %s", out)
	}
	if pulled, err := pull(); err == nil {
		t.Errorf("a paused consumer group got %+v", pulled)
	}
	c.MustClient("group", "resume", "billing")
	if pulled, err := pull(); err != nil || len(pulled.Messages) != 1 {
		t.Errorf("a resumed consumer group got %+v, %v", pulled, err)
	}
	if out := c.MustClient("group", "describe", "billing", "-o", "json"); !strings.Contains(out, `"retry_max": 3`) {
		t.Errorf("other settings changed: %s", out)
	}
}
