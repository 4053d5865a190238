package throttle

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
)

func TestEachKeyIsAllowedOnceInAWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limit PerKey
		for range 2 {
			for i := range 2 * keysMax {
				if first, again := limit.Allow(strconv.Itoa(i)), limit.Allow(strconv.Itoa(i)); first != (i < keysMax) || again {
					t.Fatalf("key %d: allowed %t, then %t", i, first, again)
				}
			}
			<-time.After(window)
		}
	})
}
