package console

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// changing are all requests of the API that change something, in an order in which each of them can, with what the
// group remembers of it.
var changing = []struct{ method, path, at, body, remembered string }{
	{"PUT", "/topics/{topic}", "/topics/audited", `{"queues":2}`, "created or updated Topic:audited"},
	{"POST", "/topics/{topic}/messages", "/topics/audited/messages", `{"body":"x","keys":"k"}`, "sent a message: Topic:audited"},
	{"POST", "/topics/{topic}/trim", "/topics/audited/trim", `{"to":"last"}`, "trimmed Topic:audited"},
	{"PUT", "/v1/quotas/{subject}", "/v1/quotas/Topic:audited", `{"send_messages":"600/min"}`, "set a quota"},
	{"DELETE", "/v1/quotas/{subject}", "/v1/quotas/Topic:audited", "", "deleted a quota"},
	{"DELETE", "/topics/{topic}", "/topics/audited", "", "deleted Topic:audited"},
	{"PUT", "/v1/topics/{topic}", "/v1/topics/everywhere", `{"queues":2}`, "created or updated Topic:everywhere"},
	{"DELETE", "/v1/topics/{topic}", "/v1/topics/everywhere", "", "deleted Topic:everywhere"},
	{"PUT", "/consumers/{consumer}", "/consumers/audited", `{"retry_max":3}`, "created or updated Group:audited"},
	{"DELETE", "/consumers/{consumer}", "/consumers/audited", "", "deleted Group:audited"},
	{"PUT", "/v1/consumers/{consumer}", "/v1/consumers/everywhere", `{"retry_max":3}`, "created or updated Group:everywhere"},
	{"DELETE", "/v1/consumers/{consumer}", "/v1/consumers/everywhere", "", "deleted Group:everywhere"},
	{"POST", "/consumers/{consumer}/reset", "/consumers/auditors/reset", `{"to":"first"}`, "reset offsets: Topic:orders Group:auditors"},
	{"POST", "/consumers/{consumer}/resend", "/consumers/auditors/resend", `{"to":"topic"}`, "resent dead letters: Group:auditors"},
	{"POST", "/v1/consumers/{consumer}/resend", "/v1/consumers/auditors/resend", `{"to":"group"}`, "resent dead letters: Group:auditors (count=1 to=group)"},
	{"POST", "/v1/topics/{topic}/messages", "/v1/topics/orders/messages", `{"body":"x","keys":"twice"}`, "sent a message: Topic:orders"},
	{"POST", "/v1/consumers/{consumer}/redeliver", "/v1/consumers/auditors/redeliver", `{"message":"twice"}`, "redelivered a message: Topic:orders"},
	{"DELETE", "/v1/consumers/{consumer}/subscriptions/{topic}", "/v1/consumers/auditors/subscriptions/orders", "", "deleted a subscription of Group:auditors"},
	{"PUT", "/users/{user}", "/users/audited", `{"password":"canary"}`, "created a user (username=audited)"},
	{"PUT", "/users/{user}/rules", "/users/audited/rules", `{"resource":"Topic:audited","actions":["Pub"]}`, "created ACL rules (subject=User:audited"},
	{"DELETE", "/users/{user}/rules/{resource}", "/users/audited/rules/Topic:audited", "", "deleted ACL rules"},
	{"DELETE", "/users/{user}", "/users/audited", "", "deleted a user (username=audited)"},
	{"PUT", "/v1/users/{user}", "/v1/users/other", `{"password":"canary"}`, "created a user (username=other)"},
	{"PUT", "/v1/users/{user}/rules", "/v1/users/other/rules", `{"resource":"Topic:audited","actions":["Sub"]}`, "created ACL rules (subject=User:other"},
	{"DELETE", "/v1/users/{user}/rules/{resource}", "/v1/users/other/rules/Topic:audited", "", "deleted ACL rules (resource=Topic:audited subject=User:other"},
	{"DELETE", "/v1/users/{user}", "/v1/users/other", "", "deleted a user (username=other)"},
	{"PUT", "/v1/access", "/v1/access", `{"on":false}`, "changed settings: "},
	{"PUT", "/access", "/access", `{"on":false}`, "changed settings: "},
	{"POST", "/raft/boundary", "/raft/boundary", "", "took a snapshot"},
	{"POST", "/backup", "/backup?through=1", "", "downloaded a backup"},
	{"POST", "/members/{member}/demote", "/members/FOLLOWER/demote", "", "demoted a member (member=FOLLOWER)"},
	{"DELETE", "/members/{member}", "/members/FOLLOWER", "", "removed a member (member=FOLLOWER)"},
	{"POST", "/members", "/members", `{"node":"FOLLOWER","voter":true}`, "added a member (member=FOLLOWER)"},
	{"POST", "/raft/transfer", "/raft/transfer", `{"to":"FOLLOWER"}`, "FOLLOWER took over from LEADER, at the request of an administrator at 127.0.0.1"},
	{"POST", "/v1/reload", "/v1/reload", "", "reloaded the configuration"},
	{"POST", "/v1/drain", "/v1/drain", "", "drained a node"},
	{"DELETE", "/v1/drain", "/v1/drain", "", "returned a node to service"},
}

const groupPath = "/v1/groups/{group}"

// Whatever people change by the API is remembered by the group. A request that this test does not know fails it.
func TestEveryChangeIsRemembered(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	leader, followers := cluster.nodes(t)
	admin, other := followers[0].Admin, followers[len(followers)-1].ID
	cluster.must(t, "topic", "consume", "orders", "--group", "auditors", "--from", "first", "--count", "1")
	cluster.deadLetters(t, "auditors", "dead")
	cluster.nodes(t)
	var api struct {
		Paths map[string]map[string]json.RawMessage `json:"paths"`
	}
	read(t, admin, "/v1/openapi.json", &api)
	missing := map[string]bool{}
	for path, methods := range api.Paths {
		for method := range methods {
			if method != "get" {
				missing[strings.ToUpper(method)+" "+path] = true
			}
		}
	}
	for _, c := range changing {
		of, at := c.path, c.at
		if !strings.HasPrefix(of, "/v1/") {
			of, at = groupPath+of, "/v1/groups/RaftNode00"+at
		}
		if !missing[c.method+" "+of] {
			t.Errorf("the API has no %s %s", c.method, of)
		}
		delete(missing, c.method+" "+of)
		with := strings.NewReplacer("FOLLOWER", other, "LEADER", leader.ID)
		if status, answer := change(t, admin, c.method, with.Replace(at), with.Replace(c.body)); status != http.StatusOK {
			t.Errorf("%s %s: %d: %s", c.method, at, status, answer)
			continue
		}
		remembers(t, admin, with.Replace(c.remembered))
	}
	for _, route := range []string{"verify", "loss", "skip", "take-over", "discard"} {
		delete(missing, "POST "+groupPath+"/tier/"+route) // this group has no archive; the test of cmd/internal/tiercmd checks the audit events
	}
	for _, route := range []string{"/tier/discard/loss", "/topics/{topic}/loss"} {
		delete(missing, "POST "+groupPath+route) // it only says what a change would destroy
	}
	delete(missing, "POST /v1/promote")     // a standby has no log for an event; the node logs it
	delete(missing, "POST /v1/first-start") // nor has an empty node
	for request := range missing {
		t.Errorf("nobody knows whether %s is remembered", request)
	}
}

// change sends a request as a page does, so that it reaches the leader through the given node.
func change(t *testing.T, admin, method, path, body string) (status int, answer []byte) {
	t.Helper()
	r, err := http.NewRequest(method, "http://"+admin+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Origin", "http://"+admin)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, _ = io.ReadAll(resp.Body)
	return resp.StatusCode, answer
}

// remembers waits until the changes that a node shows have a text.
func remembers(t *testing.T, admin, text string) {
	t.Helper()
	harness.MustRetry(t, func() error {
		var events []struct{ Text string }
		read(t, admin, "/v1/groups/RaftNode00/events?kind="+url.QueryEscape("changes"), &events)
		for _, e := range events {
			if strings.Contains(e.Text, text) {
				return nil
			}
		}
		return fmt.Errorf("%q is not among the changes: %v", text, events)
	})
}

func read(t *testing.T, admin, path string, to any) {
	t.Helper()
	resp, err := http.Get("http://" + admin + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(to); err != nil {
		t.Fatal(err)
	}
}
