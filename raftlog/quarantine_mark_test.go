package raftlog

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/vfs"
)

func TestConcurrentQuarantinesLeaveOneIntactMark(t *testing.T) {
	d := newDirectory(vfs.OS(), t.TempDir(), identity{})
	var logged strings.Builder
	logger := hclog.New(&hclog.LoggerOptions{Output: &logged})
	var all sync.WaitGroup
	for i := range 4 {
		all.Go(func() { _ = d.quarantine(fmt.Errorf("reason %d", i), logger) })
	}
	all.Wait()
	if logged.Len() > 0 {
		t.Error(logged.String())
	}
	if err := d.checkQuarantine(nil); !errors.Is(err, ErrQuarantined) || !strings.Contains(err.Error(), "reason") {
		t.Errorf("the next start gets %v", err)
	}
}
