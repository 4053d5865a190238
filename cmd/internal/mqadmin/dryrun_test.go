package mqadmin

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestADryRunCoversTheQueuesThatTheResetWouldChange(t *testing.T) {
	for options, want := range map[string]string{"": "b0 b1", "-b b1:10911 -q 0": "b1", "-b b1:10911 -q 0 -o 0": "b1"} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var planned []string
			err := runAt(t, "resetOffsetByTime -g G -t T -s now --dry-run "+options, []string{"b0", "b1"}, "", func(broker string, r *remoting.Request) bool {
				mu.Lock()
				defer mu.Unlock()
				if r.Code == protocol.CodeGetMaxOffset {
					planned = append(planned, broker)
				}
				return r.Code != protocol.CodeInvokeBrokerToResetOffset
			})
			mu.Lock()
			defer mu.Unlock()
			slices.Sort(planned)
			if err != nil || strings.Join(planned, " ") != want {
				t.Errorf("%q: planned for %v, %v; want %s", options, planned, err, want)
			}
		})
	}
}

// dryReset runs a dry run against one queue with ten unconsumed messages, and returns the words after the table's
// header.
func dryReset(t *testing.T, options string) (row string, err error) {
	var out strings.Builder
	synctest.Test(t, func(t *testing.T) {
		err = runAgainst(t, "resetOffsetByTime -g G -t T -s now --dry-run "+options, &out, []string{"b0"},
			"", func(_ string, r *remoting.Request, resp *remoting.Command) {
				if r.Code == protocol.CodeGetMaxOffset {
					resp.Ext = protocol.Fields{{Key: "offset", Value: "10"}}
				}
			})
	})
	_, row, _ = strings.Cut(out.String(), "\n")
	return strings.Join(strings.Fields(row), " "), err
}

// A broker resets a single queue without regard to -f, so the dry run must show that messages would be skipped.
func TestADryRunOfOneQueueMovesForwardWithoutForce(t *testing.T) {
	for options, want := range map[string]string{"-q 0": "b0 0 0 10", "-q 0 -o 5": "b0 0 0 5"} {
		if got, err := dryReset(t, "-f false -b b0:10911 "+options); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", options, got, err, want)
		}
	}
}

func TestADryRunOfAMissingQueueFails(t *testing.T) {
	if got, err := dryReset(t, "-b b0:10911 -q 7"); err == nil || !strings.Contains(err.Error(), "no queue 7") {
		t.Errorf("got %q, %v; want an error that names the queue", got, err)
	}
}
