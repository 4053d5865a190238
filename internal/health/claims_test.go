package health

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/identity"
)

func TestALeaderWhoseClaimHasLostIsReportedWithTheReason(t *testing.T) {
	why := identity.ErrOutranked.Error() + " (founded in cluster 1)"
	found := checkLeader(&Group{Name: "g", Leader: &Member{Node: "n0", NameServers: map[string]string{"a": "ok", "b": why}}})
	if len(found) != 1 || found[0].ID != Unregistered.ID || !strings.Contains(found[0].Detail, why) {
		t.Errorf("%+v", found)
	}
}
