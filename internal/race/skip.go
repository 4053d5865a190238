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

// SkipLong is SkipSlow, and also skips the test under -short.
func SkipLong(t testing.TB) {
	t.Helper()
	SkipSlow(t)
	if testing.Short() {
		t.Skip("too long for -short")
	}
}
