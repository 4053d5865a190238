package access

import (
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/test/harness"
)

func TestWarningsDependOnTheOldBrokersVersion(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{Groups: 1, Nodes: 1, RaftTimeout: commandtest.StableTimeout})
	old := brokerOfProd{
		"updater":    {"Allow Update Group:billing"},
		"no-list":    {"Allow All *", "Deny List Topic:*"},
		"one-denial": {"Allow All *", "Deny List Topic:orders"},
	}
	for _, test := range []struct {
		version    int32
		user, what string
		isWarnedOf bool
	}{
		{version551 - 2, "updater", "create and change consumer groups (Group:billing)", false},
		{version551, "updater", "create and change consumer groups (Group:billing)", true},
		{version551 - 2, "no-list", "list topics", false},
		{version551, "no-list", "list topics (Topic:*)", true},
		{version551, "one-denial", "list topics", false},
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		harness.Must(t, err)
		server := remoting.NewServer(remoting.ServerOptions{Handler: old, Version: test.version})
		var serving sync.WaitGroup
		serving.Go(func() { server.Serve(t.Context(), listener) })
		t.Cleanup(serving.Wait)

		r := harness.Run(t, "acl", "copy", test.user, "--from", listener.Addr().String(), "--dir", c.Dir)
		_, rest, _ := strings.Cut(r.Stderr, "only here may user "+test.user)
		warning, _, _ := strings.Cut(rest, "\n")
		if r.Code != 0 || strings.Contains(warning, test.what) != test.isWarnedOf {
			t.Errorf("%+v: code %d:\n%s", test, r.Code, r.Stderr)
		}
	}
}
