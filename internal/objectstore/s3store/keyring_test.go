package s3store

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestKeysAreRenewedEarlyAndOutlastTheirSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r keyring
		var issued atomic.Int32
		var state atomic.Value
		r.set(Keys{}, func() (Keys, error) {
			if state.Load() == "hangs" {
				<-t.Context().Done()
			}
			if state.Load() != "works" {
				return Keys{}, errors.New("refused")
			}
			return Keys{Access: fmt.Sprint("key", issued.Add(1)), Secret: "s", Expires: time.Now().Add(time.Hour)}, nil
		})
		for i, step := range []struct {
			minutes      time.Duration
			source, want string
			revoked      bool
		}{
			{0, "works", "key1", false}, {29, "works", "key1", false}, {2, "works", "key2", false}, {1, "works", "key3", true},
			{40, "fails", "key3", false}, {10, "hangs", "key3", false}, {11, "fails", "refused", false}, {1, "hangs", "not answered", false},
			{1, "works", "key4", false},
		} {
			<-time.After(step.minutes * time.Minute)
			state.Store(step.source)
			if step.revoked {
				r.renewSoon()
			}
			began := time.Now()
			err := r.ensure(t.Context())
			synctest.Wait()
			got := r.current().Access
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, step.want) || (err == nil && time.Since(began) > 0) {
				t.Fatalf("step %d: got %s after %v, want %s", i, got, time.Since(began), step.want)
			}
		}
	})
}
