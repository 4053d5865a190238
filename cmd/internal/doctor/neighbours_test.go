package doctor

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/console"
)

func TestTheAdviceFitsTheReasonWhyAMemberCannotBeDialed(t *testing.T) {
	for want, dialed := range map[string]console.Dialed{
		"undo a kubectl scale": {Address: "mq-2:1", Error: "dial tcp: lookup mq-2 on 10.0.0.2:53: no such host"},
		"start mq-2":           {Address: "mq-2:1", Error: "connection refused", Refused: true},
		"a firewall":           {Address: "mq-2:1", Error: "i/o timeout"},
	} {
		var r report
		(&peer{reach: map[string][]console.Reach{"g": {{Node: "mq-2", Raft: dialed}}}}).neighbours(&r, nil)
		if len(r) != 1 || !strings.Contains(r[0].Advice, want) {
			t.Errorf("%+v: %+v, want %q", dialed, r, want)
		}
	}
}
