package quota

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// The topic is in one of two broker groups, and its quota reaches both.
func TestQuotasOfACluster(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{Groups: 2, Nodes: 1})
	for _, step := range []struct {
		line string
		code int
		says string
	}{
		{"topic create orders --queues 1 --broker RaftNode01", 0, ""},
		{"group create billing", 0, ""},
		{"quota set orders --send-messages 5", 2, "is not User:NAME, Topic:NAME or Group:NAME"},
		{"quota set Topic:orders", 2, "nothing to set"},
		{"quota set Topic:orders --send-bytes 1MiB --send-messages 0", 2, `invalid value "0" for --send-messages: a limit must be greater than zero`},
		{"quota set Topic:orders --send-bytes -1MiB", 2, "greater than zero"},
		{"quota set Group:billing --send-messages 5", 2, "a consumer group cannot have a limit for sending"},
		{"quota set Topic:odres --send-messages 5", 1, "Topic:odres does not exist"},
		{"quota set User:nobody --send-messages 5", 1, "User:nobody does not exist; see: raftmq user list"},
		{"quota delete Topic:orders", 1, "Topic:orders has no quota"},
		{"quota list -o json", 0, "[]"},
		{"quota set topic:orders --send-messages 2k --send-bytes 10MiB/s", 0, "quota of Topic:orders set"},
		{"quota set Topic:orders --send-messages unlimited --consume-messages 600/min -o json", 0, `"change": "set"`},
		{"quota set Group:billing --consume-bytes 5MB", 0, ""},
		{"quota list", 0, "Group:billing - - - 5MB/s - Topic:orders - 10MiB/s 10/s - -"},
		{"quota list -o json", 0, `"send_bytes_per_second": 10485760, "consume_messages_per_second": 10, "broker_groups": [ "RaftNode00", "RaftNode01" ]`},
		{"group delete billing --yes", 0, ""},
		{"quota list", 0, "5MB/s the subject does not exist"},
		{"quota delete Group:billing", 0, "quota of Group:billing deleted"},
		{"quota list", 0, "NOTE Topic:orders"},
	} {
		args := append(strings.Fields(step.line), "-n", c.Namesrv, "--timeout", harness.Patience.String())
		r := harness.Run(t, args...)
		if said := strings.Join(strings.Fields(r.Stdout+r.Stderr), " "); r.Code != step.code || !strings.Contains(said, step.says) {
			t.Errorf("%s: code %d, want %d with %q:\n%s", step.line, r.Code, step.code, step.says, r.Stdout+r.Stderr)
		}
	}
}
