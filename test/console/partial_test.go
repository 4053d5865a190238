package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
)

// fakeCluster returns the responses of a fake node that knows some broker groups. Each has the topic orders and the
// consumer group billing.
func fakeCluster(groups ...string) map[string]any {
	responses := map[string]any{"/v1/session": map[string]any{"cluster": "c", "groups": groups}}
	for _, group := range groups {
		at := "/v1/groups/" + group
		responses[at+"/topics"] = []any{}
		responses[at+"/topics/orders"] = json.RawMessage(`{"name":"orders","perm":6,"read_queues":1,"write_queues":1,"queues":[],"readers":[]}`)
		responses["PUT "+at+"/topics/orders"] = struct{}{}
		responses[at+"/consumers/billing"] = fakeConsumer(true)
		responses[at+"/consumers/billing/dead-letters"] = json.RawMessage(
			`{"total":1,"letters":[{"offset":0,"position":1,"encoding":"text","body":"lost","attempts":3}]}`)
		responses["POST "+at+"/consumers/billing/reset"] = skipped(1)
	}
	return responses
}

func fakeConsumer(enabled bool) json.RawMessage {
	return fmt.Appendf(nil, `{"name":"billing","enabled":%t,"clients":0,"topics":1,"lag":1,"retries":0,"dead_letters":1,"retry_max":16,"members":[],"queues":[],"subscriptions":[]}`, enabled)
}

func skipped(n int) json.RawMessage {
	return fmt.Appendf(nil, `{"moves":[],"again":0,"left_out":%d}`, n)
}

// while is a response that is during as long as a flag is set.
func while(flag *atomic.Bool, during, otherwise any) func() any {
	return func() any {
		if flag.Load() {
			return during
		}
		return otherwise
	}
}

// inTurn is a response that changes with each request. The last one stays.
func inTurn(responses ...any) func() any {
	var requests atomic.Int64
	return func() any { return responses[min(int(requests.Add(1)), len(responses))-1] }
}

func openFake(t *testing.T, responses map[string]any, path string) *page {
	t.Helper()
	p := open(t, fakeNode(t, responses), "en")
	p.visit(path)
	return p
}

func TestPartialDataNamesEveryMissingBrokerGroup(t *testing.T) {
	t.Parallel()
	responses := fakeCluster("a", "b", "c")
	responses["/v1/groups/b/consumers/billing"], responses["/v1/groups/c/consumers/billing"] = unreachableGroup{}, errorStatus(http.StatusBadGateway)
	responses["POST /v1/groups/c/consumers/billing/reset"] = errorStatus(http.StatusBadGateway)
	p := openFake(t, responses, "/groups/billing")
	p.reads("The data of broker group b is missing", "The data of broker group c is missing")
	p.press("Reset offsets")
	p.press("Preview")
	p.reads("c: Bad Gateway")
}

func TestPartialRatesAreMarked(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	history := func(in int) json.RawMessage {
		return fmt.Appendf(nil, `{"step":5,"times":[5,10],"values":{"in":[%d,%[1]d]},"latest":{"in":%[1]d},"elections":[]}`, in)
	}
	responses := fakeCluster("a", "b")
	responses["/v1/groups/a/series"], responses["/v1/groups/b/series"] = history(300), while(&down, errorStatus(http.StatusServiceUnavailable), history(400))
	p := openFake(t, responses, "/")
	p.reads("Messages in\n700")
	down.Store(true)
	p.reads("Messages in\n300", "The figures leave out b")
}

// Trying again resets only the broker group that has failed, and the result counts the messages of both attempts.
func TestPartialResetIsCompleted(t *testing.T) {
	t.Parallel()
	responses := fakeCluster("a", "b")
	responses["POST /v1/groups/a/consumers/billing/reset"] = inTurn(skipped(5), skipped(5), skipped(0))
	responses["POST /v1/groups/b/consumers/billing/reset"] = inTurn(skipped(2), errorStatus(http.StatusBadGateway), skipped(2))
	p := openFake(t, responses, "/groups/billing")
	p.press("Reset offsets")
	p.press("Preview")
	p.reads("7 messages would be skipped.")
	p.press("Reset offsets")
	p.reads("Applied in 1 of 2 broker groups")
	p.lacks("nothing has changed yet")
	p.press("Reset offsets")
	p.reads("7 messages were skipped.")
}

func TestPartialPauseIsCompleted(t *testing.T) {
	t.Parallel()
	var paused atomic.Bool
	responses := fakeCluster("a", "b")
	responses["/v1/groups/a/consumers/billing"], responses["/v1/groups/b/consumers/billing"] = fakeConsumer(false),
		while(&paused, fakeConsumer(false), fakeConsumer(true))
	responses["PUT /v1/consumers/billing"] = func() any { paused.Store(true); return json.RawMessage(`{"results":[]}`) }
	p := openFake(t, responses, "/groups/billing")
	p.reads("Partly paused", "paused only in a.")
	p.press("Pause")
	p.confirm("Pause")
	p.reads("It receives no messages until it is resumed.")
}

func TestPartialTopicEditIsReported(t *testing.T) {
	t.Parallel()
	responses := fakeCluster("a", "b")
	responses["/v1/groups/b/topics/orders"] = unreachableGroup{}
	p := openFake(t, responses, "/topics/orders")
	p.press("Edit topic")
	p.press("Save changes")
	p.reads("Applied in 1 of 2 broker groups", "b: no member here")
}

func TestARefusalOfAllBrokerGroupsIsShownOnce(t *testing.T) {
	t.Parallel()
	responses := fakeCluster("a", "b")
	responses["PUT /v1/groups/a/topics/orders"] = errorStatus(http.StatusBadRequest)
	responses["PUT /v1/groups/b/topics/orders"] = errorStatus(http.StatusBadRequest)
	p := openFake(t, responses, "/topics/orders")
	p.press("Edit topic")
	p.press("Save changes")
	p.holds(`document.querySelector("dialog .notice.critical")?.innerText.trim() === "Bad Request"`)
}

// A broker group that could not be asked may have a topic of that name, which must not be overwritten.
func TestPartialNameCheckCreatesNothing(t *testing.T) {
	t.Parallel()
	responses := fakeCluster("a", "b")
	responses["/v1/groups/a/topics/new"], responses["/v1/groups/b/topics/new"] = errorStatus(http.StatusNotFound), inTurn(unreachableGroup{}, struct{}{})
	responses["PUT /v1/topics/new"] = func() any { t.Error("the topic was written"); return nil }
	p := openFake(t, responses, "/topics")
	p.press("Create topic")
	p.fill("Name", "new")
	p.press("Create topic")
	p.reads("no member here")
	p.press("Create topic")
	p.reads("new already exists in b.")
}

func TestPartialResendIsReported(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	const at = "/v1/groups/a/consumers/billing"
	responses := fakeCluster("a", "b")
	responses[at+"/dead-letters"] = while(&down, unreachableGroup{}, responses[at+"/dead-letters"])
	responses["POST /v1/consumers/billing/resend"] = inTurn(json.RawMessage(`{"sent":1,"before":0,"letters":[],"missing":["b"]}`),
		errorStatus(http.StatusBadGateway))
	p := openFake(t, responses, "/groups/billing?tab=dead-letters")
	p.press("Resend all")
	p.press("Preview")
	p.reads("1 dead letter would be resent.", "leaves out the dead letters in b")
	p.press("Resend")
	down.Store(true)
	p.reads("no member here", "Bad Gateway")
	p.lacks("nothing has changed yet")
	p.lacks("older release")
}

// On a busy machine, an admin port that is slow once makes its broker group unreachable for a moment.
func TestPartialOutageKeepsTheDialogOpen(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	responses := fakeCluster("a", "b")
	responses["/v1/groups/b/topics"] = while(&down, unreachableGroup{}, []any{})
	p := openFake(t, responses, "/topics?group=b")
	p.press("Create topic")
	p.fill("Name", "typed")
	down.Store(true)
	p.reads("no member here")
	down.Store(false)
	p.lacks("no member here")
	p.holds(`document.querySelector("dialog input")?.value === "typed"`)
}

func TestPartialViewOfManyBrokerGroupsIsMarked(t *testing.T) {
	t.Parallel()
	var groups []string
	for n := range 17 {
		groups = append(groups, fmt.Sprint("g", n))
	}
	p := openFake(t, fakeCluster(groups...), "/groups/billing")
	p.reads("are those of g0 only. The cluster has 17 broker groups")
	p.press("Reset offsets")
	p.reads("This applies only to broker group g0.")
}
