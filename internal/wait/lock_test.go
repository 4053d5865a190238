package wait

import (
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
)

func TestALockThatIsHeldLetsTimePass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := NewLock(), time.Now()
		l.Lock()
		go func() {
			time.Sleep(time.Second)
			l.Unlock()
		}()
		l.Lock()
		defer l.Unlock()
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("waited %v", waited)
		}
	})
}
