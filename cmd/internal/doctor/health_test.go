package doctor

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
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
			finding{Level: levelWarning, Check: "health", Of: "billing", Found: judged.Findings[0].Summary, Advice: judged.Findings[0].Action}},
		"older": {http.NotFound, finding{Level: levelWarning, Check: "health", Of: "n0", Found: "The consumer groups, backups and disk trends of G were not checked, because n0 runs an older release.", Advice: "Upgrade n0."}},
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

func TestTheTableHasTheAdviceOfACauseOnce(t *testing.T) {
	consequence := finding{Level: levelWrong, Check: "members", Found: "no leader", Advice: "wait", causeAdvice: "start n1"}
	var out strings.Builder
	report{consequence, consequence}.print(&out, false)
	if got := out.String(); strings.Count(got, "start n1") != 1 || strings.Contains(got, "wait") {
		t.Errorf("the table is\n%s", got)
	}
}
