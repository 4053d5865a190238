package process

import (
	"errors"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/raftlog"
)

func TestTheProcessEndsWithItsLastMember(t *testing.T) {
	quarantine, fault := raftlog.ErrQuarantined, errors.New("fsync failed")
	for name, tt := range map[string]struct {
		failures []error
		code     int
	}{
		"the only member is quarantined": {[]error{quarantine}, command.ExitQuarantined},
		"the only member fails":          {[]error{fault}, command.ExitFailed},
		"all are quarantined":            {[]error{quarantine, quarantine, quarantine}, command.ExitQuarantined},
		"a restart may help the first":   {[]error{fault, quarantine}, command.ExitFailed},
		"a restart may help the last":    {[]error{quarantine, fault}, command.ExitFailed},
	} {
		ms := &members{process: &process{config: &config.Loaded{}}}
		for range tt.failures {
			ms.all = append(ms.all, &member{group: &config.Broker{}})
		}
		for i, failure := range tt.failures {
			want := 0
			if i == len(tt.failures)-1 {
				want = tt.code
			}
			if err := ms.fail(ms.all[i], failure); command.ExitCode(err) != want {
				t.Errorf("%s: after member %d: %v, want exit code %d", name, i, err, want)
			}
		}
	}
}
