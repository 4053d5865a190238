package quota

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
)

const storageRate = 2 * StateRateMin

func withStorage(t *testing.T, test func(t *testing.T, s Storage)) {
	synctest.Test(t, func(t *testing.T) {
		records := &state.Access{Texts: map[string]string{"Quota:User:shop": Merge("", map[string]float64{"sendBytes": storageRate})}}
		l := New(Options{Records: func() *state.Access { return records }})
		l.Reload()
		test(t, Storage{l})
	})
}

// Invariant 6, and that a user who asks for more gets the whole rate.
func TestStorageAdmitsItsRate(t *testing.T) {
	const sizeMax = 3 * storageRate
	for messages, capacity := range []float64{StateBurstMin, storageRate} {
		withStorage(t, func(t *testing.T, s Storage) {
			random, began, admitted := rand.New(rand.NewPCG(1, 2)), time.Now(), 0.0
			for range 2000 {
				<-time.After(time.Duration(random.IntN(100)) * time.Millisecond)
				c := rpc.Cost{Messages: messages, Bytes: 1 + random.IntN(sizeMax)}
				pause, err := s.Charge("shop", c, rpc.Urgency(random.IntN(2)))
				if err == nil && random.IntN(4) == 0 {
					s.Refund("shop", c)
				} else if err == nil {
					admitted += float64(c.Bytes)
				}
				if pause > SendWaitMax || admitted > capacity+(time.Since(began)+SendWaitMax).Seconds()*storageRate+sizeMax {
					t.Fatalf("%.0f bytes in %v, pause %v", admitted, time.Since(began), pause)
				}
			}
			if admitted < time.Since(began).Seconds()*storageRate {
				t.Errorf("only %.0f bytes in %v", admitted, time.Since(began))
			}
		})
	}
}

func TestConsumedMessagesPayForTheirAcknowledgements(t *testing.T) {
	withStorage(t, func(t *testing.T, s Storage) {
		if _, err := s.Charge("shop", rpc.Cost{Bytes: 100 * StateBurstMin}, rpc.Awaited); err != nil {
			t.Fatal(err)
		}
		grant, _ := s.AdmitRead(&rpc.Request{}, Read{Subjects: Subjects{User: "shop"}, Messages: 32, Bytes: 1 << 20})
		grant.Settle(10, 1000)
		for n := range 11 {
			if pause, err := s.Charge("shop", rpc.Cost{Bytes: deliveryCredit, Purpose: rpc.ForLeases}, rpc.Awaited); (pause == 0 && err == nil) != (n < 10) {
				t.Errorf("acknowledgement %d: pause %v, %v", n, pause, err)
			}
		}
	})
}

func TestUrgencyDecidesWhatPassesInDebt(t *testing.T) {
	withStorage(t, func(t *testing.T, s Storage) {
		for i, step := range []struct {
			urgency rpc.Urgency
			bytes   int
			want    error
		}{
			{rpc.Deferrable, StateBurstMin + 1, nil},
			{rpc.Deferrable, 1, rpc.ErrOverQuota},
			{rpc.Awaited, storageRate, nil},
			{rpc.Awaited, 1, rpc.ErrOverQuota},
			{rpc.Unavoidable, 1, nil},
		} {
			if _, err := s.Charge("shop", rpc.Cost{Bytes: step.bytes}, step.urgency); !errors.Is(err, step.want) {
				t.Errorf("step %d: %v, want %v", i, err, step.want)
			}
		}
	})
}
