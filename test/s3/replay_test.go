package s3

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// TestStockClientsReplay gives a bucket to TestReplayFromTheBucket, which is in the module of the stock clients and
// cannot import this package.
func TestStockClientsReplay(t *testing.T) {
	t.Parallel()
	Start(t).runCompat(t, "TestReplayFromTheBucket")
}

// runCompat runs a test of test/compat with this server's bucket. Its ports differ from those of the stage that runs
// that suite at the same time.
func (s *Server) runCompat(t *testing.T, test string) {
	tier := s.Tier()
	cmd := exec.CommandContext(t.Context(), "go", "test", "-C", "../compat", "-vet=off", "-count=1", "-v", "-timeout=15m", "-run=^"+test+"$", ".")
	cmd.Env = append(os.Environ(), "PORT_BASE=29000", fmt.Sprintf("COMPAT_TIER=endpoint = %q\nregion = %q\nbucket = %q\naccess_key = %q\nsecret_key = %q",
		tier.Endpoint, tier.Region, tier.Bucket, tier.AccessKey, tier.SecretKey))
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
}
