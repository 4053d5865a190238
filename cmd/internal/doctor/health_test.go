package doctor

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/health"
)

func TestHealthFindingsAreWarnings(t *testing.T) {
	judged := health.NewReport([]health.Finding{
		health.NoConsumer.Find("group", "G", "consumer", "billing", "lag", "903", "seconds", "420"),
		health.InconsistentSubscriptions.Find("group", "G", "consumer", "billing"), // the check "consumers" reports it
	})
	for release, tt := range map[string]struct {
		port http.HandlerFunc
		want finding
	}{
		"this": {func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(judged) },
			finding{levelWarning, "health", "billing", judged.Findings[0].Summary, judged.Findings[0].Action}},
		"older": {http.NotFound, finding{levelWarning, "health", "n0", "The consumer groups, backups and disk trends of G were not checked, because n0 runs an older release.", "Upgrade n0."}},
	} {
		port := httptest.NewServer(tt.port)
		leader := console.NodeMember{MemberView: console.MemberView{Group: "G", Node: "n0", Role: "leader", Serving: true}, Admin: port.Listener.Addr().String()}
		var r report
		checkHealth(t.Context(), &r, &console.Nodes{Members: []console.NodeMember{leader}}, nil)
		if !slices.Equal(r, report{tt.want}) {
			t.Errorf("%s release: %+v, want %+v", release, r, tt.want)
		}
		port.Close()
	}
}
