package defaults

import (
	"os"
	"os/exec"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// startDriver runs a script of the compatibility tests until the test ends, and passes each delivery to deliver.
func startDriver(t *testing.T, deliver func(harness.Delivery), script, client, address string, more ...string) *harness.Driver {
	cmd := exec.CommandContext(t.Context(), scripts+script, append([]string{client, address}, more...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "JAVA_OPTS=-Dtls.enable=true"), os.Stderr
	for _, prefix := range []string{"ROCKETMQ", "COMPAT_PUBLISHER", "COMPAT_SUBSCRIBER"} {
		cmd.Env = append(cmd.Env, prefix+"_ACCESS_KEY="+user, prefix+"_SECRET_KEY="+password)
	}
	return harness.StartDriver(t, cmd, deliver)
}
