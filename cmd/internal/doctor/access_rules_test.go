package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker"
)

func TestStoredRulesThatMatchNothingAreNamedOnce(t *testing.T) {
	shop := broker.User{Name: "shop", Rules: []broker.Rule{
		{Resource: "Topic:*"}, {Resource: "Topic: salaries", Deny: true}, {Resource: "Group:billing", From: []string{"0.0.0.0"}},
	}}
	var r report
	judgeRules(&r, []broker.User{shop, shop}, "main")
	wantWarnings(t, r, `user shop: a rule does not deny what it says: resource "Topic: salaries"`, "0.0.0.0 matches no client")
}

func TestRulesThatNameAClusterAreNamed(t *testing.T) {
	users := []broker.User{{Name: "ops", Rules: []broker.Rule{
		{Resource: "Cluster:*"}, {Resource: "Cluster:main", Actions: []string{"Update"}}, {Resource: "Cluster:other", Deny: true},
	}}}
	var before, after report
	judgeRules(&before, users, "")
	wantWarnings(t, before, "Cluster:main has no effect yet; from release 0.13 on it will allow Update", "Cluster:other has no effect yet")
	judgeRules(&after, users, "main")
	wantWarnings(t, after, `"Cluster:other" matches nothing: this cluster is main`)
	if !strings.Contains(fmt.Sprint(after), "Cluster:main does allow Update") {
		t.Errorf("%v", after)
	}
}
