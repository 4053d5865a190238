package mqadmin

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// While the object store is unavailable, a pull of an archived message gets "no new message" although the queue goes
// on.
func TestUndeliveredArchivedMessageIsAnError(t *testing.T) {
	for _, line := range []string{"printMsg -t T", "printMsgByQueue -t T -a b0 -i 0", "consumeMessage -t T", "queryMsgByOffset -t T -b b0 -i 0 -o 0"} {
		var pulls atomic.Int32
		err := runAgainst(t, line, io.Discard, []string{"b0"}, "", func(_ string, r *remoting.Request, resp *remoting.Command) {
			switch r.Code {
			case protocol.CodeGetMaxOffset:
				resp.Ext = protocol.Fields{{Key: "offset", Value: "5"}}
			case protocol.CodePullMessage:
				resp.Code, resp.Ext, resp.Body = protocol.PullNotFound, (&protocol.PullMessageResponseHeader{MaxOffset: 5}).AppendFields(nil), nil
				if pulls.Add(1) > 10 {
					resp.Code, resp.Remark = protocol.SystemError, "the command pulls for ever"
				}
			}
		})
		if err == nil || !strings.Contains(err.Error(), "does not deliver offset 0") {
			t.Errorf("%s: %v", line, err)
		}
	}
}
