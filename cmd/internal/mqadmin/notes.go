package mqadmin

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/client"
	terminal "github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
)

// RocketMQ's tool prints "success" whatever a change has met. What it leaves unsaid goes to standard error.

// warnIfMissing says so if the object that a command is about to delete is known not to exist.
func (c *call) warnIfMissing(ctx context.Context, kind client.ObjectKind, name string) {
	ctx, cancel := terminal.WithTimeout(ctx, time.Second)
	defer cancel()
	addrs, err := c.leaders(ctx)
	if err != nil {
		return
	}
	for _, addr := range addrs {
		if has, err := c.exists(ctx, addr, kind, name); has || err != nil {
			return
		}
	}
	fmt.Fprintf(c.stderr, "warning: %s:%s does not exist%s\n", kind, name, terminal.SuggestFrom(c.client, kind, name))
}

func (c *call) exists(ctx context.Context, addr string, kind client.ObjectKind, name string) (bool, error) {
	switch kind {
	case client.ObjectTopic:
		t, err := c.admin.TopicAt(ctx, addr, name)
		return t != nil, err
	case client.ObjectGroup:
		g, err := c.admin.GroupAt(ctx, addr, name)
		return g != nil, err
	}
	return admin.HasUser(ctx, admin.LeaderAt(c.client, addr), name)
}

// explain prints what the special values in a list of settings mean.
func (c *call) explain(settings string) {
	for _, note := range admin.ExplainValues(settings) {
		fmt.Fprintln(c.stderr, "note:", note)
	}
}
