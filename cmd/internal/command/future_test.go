package command

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestOnlyAStartInTheFutureGetsAWarning(t *testing.T) {
	for start, want := range map[time.Time]bool{{}: false, time.Now(): false, time.Now().Add(time.Hour): true} {
		var said strings.Builder
		cmd := new(cobra.Command)
		cmd.SetErr(&said)
		WarnOfFuture(cmd, start)
		if strings.Contains(said.String(), "future") != want {
			t.Errorf("%v: said %q", start, &said)
		}
	}
}
