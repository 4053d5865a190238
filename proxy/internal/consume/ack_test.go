package consume

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestBitSetsNameExactlyTheirLeases(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	starts := []int64{0, 1000, 1 << 40, math.MaxInt64 - 2000, math.MinInt64}
	for range 200 {
		var leases []lease
		want, got := map[protocol.Receipt]bool{}, map[protocol.Receipt]bool{}
		for range 1 + random.IntN(100) {
			r := protocol.Receipt{PopTime: random.Int64N(3), QueueID: random.Int32N(2), Mark: fmt.Sprint(random.IntN(2)),
				QueueOffset: starts[random.IntN(len(starts))] + random.Int64N(2000)}
			leases, want[r] = append(leases, lease{receipt: r}), true
		}
		for _, set := range bitSetsOf(leases) {
			if len(set.Bits) > bitSetBits/8 {
				t.Fatalf("a bit set has %d bytes", len(set.Bits))
			}
			for i := range 8 * len(set.Bits) {
				if set.Bits[i/8]&(1<<(i%8)) != 0 {
					got[protocol.Receipt{PopTime: set.PopTime, QueueID: set.QueueID, Mark: set.Mark, QueueOffset: set.StartOffset + int64(i)}] = true
				}
			}
		}
		if !maps.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

func TestInvisibleTimeIsRefusedInRocketMQsWords(t *testing.T) {
	for lease, want := range map[time.Duration]string{leaseMin - 1: "the invisibleTime is too small", leaseMax + 1: "the invisibleTime is too large"} {
		if err := checkInvisible(lease, leaseMin); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", lease, err)
		}
	}
}

func TestNoBatchOfAcknowledgementsIsLeftBehind(t *testing.T) {
	for _, failure := range []error{nil, errBatchRefused} {
		var q ackQueues
		var calls sync.WaitGroup
		for range 20 {
			calls.Go(func() {
				_, _, _ = q.submit(t.Context(), ackTarget{}, acks{{}}, func([]lease) (map[place]bool, error) { return nil, failure })
			})
		}
		calls.Wait()
		if len(q.latest) > 0 {
			t.Errorf("batches are left: %v", q.latest)
		}
	}
}
