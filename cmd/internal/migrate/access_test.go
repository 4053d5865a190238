package migrate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

func TestCopyACLNamesTheRulesThatItReplaces(t *testing.T) {
	old, new := startTwo(t)
	from := leader(t, old)
	to := leader(t, new)
	old.run("mqadmin createUser -u shop -p password -b " + from)
	old.run("acl allow shop pub Topic:added Topic:changed Topic:same")
	new.run("mqadmin createUser -u shop -p password -b " + to)
	new.run("acl allow shop pub Topic:kept Topic:same")
	new.run("acl deny shop pub Topic:changed")

	for _, want := range []string{"warning: " + to + ": the copy has replaced these rules of User:shop: Deny Pub Topic:changed", ""} {
		r := harness.Run(t, "mqadmin", "copyAcl", "-f", from, "-t", to, "-n", new.namesrv)
		if r.Code != 0 || r.Stdout != fmt.Sprintf("copy acl of User:shop from %s to %s success.\n", from, to) || strings.TrimSpace(r.Stderr) != want {
			t.Errorf("%+v, want %q on standard error", r, want)
		}
	}
}
