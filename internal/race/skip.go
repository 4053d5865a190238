package race

import (
	"os"
	"testing"
)

// SkipSlow skips the test under the race detector, unless the environment has RACE_SLOW=1.
func SkipSlow(t testing.TB) {
	t.Helper()
	if Enabled && os.Getenv("RACE_SLOW") != "1" {
		t.Skip("slow with the race detector; RACE_SLOW=1 runs it")
	}
}
