package console

import (
	"net/http"
	"net/http/pprof"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/raftmq/raftmq/broker"
)

// route is a request of the API with what describes it: openapi.json is made of these rows.
type route struct {
	method, path string
	serve        http.HandlerFunc
	what         string // one sentence
	body, answer any    // values of their types, nil if there is none
	query        []string
}

// api is all that is served under /v1.
func (s *Server) api() []route {
	get, post, put, remove := http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete
	return []route{
		{method: get, path: "/v1/cluster", serve: s.getProcess, what: "The members of this process", answer: Process{}},
		{method: get, path: nodesPath, serve: s.getNodes, what: "The members of all processes whose admin ports answer", answer: Nodes{}},
		{method: get, path: "/v1/nameservers", serve: s.getNameServers, what: "The routes of all NameServers, side by side: of a topic, or of all broker groups", answer: NameServers{}, query: []string{"topic"}},
		{method: get, path: "/v1/configuration", serve: s.change(s.getConfiguration), what: "The values that this process uses, with their origin", answer: Configuration{}},
		{method: get, path: "/v1/configurations", serve: s.change(s.getConfigurations), what: "The same of all nodes", answer: []NodeConfiguration{}},
		{method: post, path: "/v1/reload", serve: s.change(s.reload), what: "Read the configuration again", answer: Reloaded{}},
		{method: get, path: "/v1/watch", serve: s.watch, what: "Answers of other GET requests as a stream of events, each time they change", query: []string{"path"}},
		{method: get, path: "/v1/drain", serve: s.getDrain, what: "Whether the process can be stopped unnoticed", answer: Drain{}},
		{method: post, path: "/v1/drain", serve: s.change(s.drain), what: "Keep the members of the process away from clients", answer: Drain{}},
		{method: remove, path: "/v1/drain", serve: s.change(s.undrain), what: "End that", answer: Drain{}},
		{method: get, path: "/v1/goroutines", serve: s.change(s.goroutines), what: "What the process does right now, as text"},

		{method: get, path: usersPath, serve: s.change(s.getUsers), what: "Users with their rules, in all broker groups", answer: []GroupAccess{}},
		{method: put, path: "/v1/access", serve: changeEverywhere(s, switchChecks), what: "Have requests checked, or not, in all broker groups", body: Switch{}, answer: struct{}{}},
		{method: put, path: "/v1/users/{user}", serve: changeEverywhere(s, putUser), what: "Make a user, or change it, in all broker groups", body: UserChange{}, answer: struct{}{}},
		{method: remove, path: "/v1/users/{user}", serve: changeEverywhere(s, deleteUser), what: "Delete a user with its rules, in all broker groups", answer: struct{}{}},
		{method: put, path: "/v1/users/{user}/rules", serve: changeEverywhere(s, putRule), what: "Make a rule, or replace that for the same resource, in all broker groups", body: NewRule{}, answer: struct{}{}},
		{method: remove, path: "/v1/users/{user}/rules/{resource}", serve: changeEverywhere(s, deleteRule), what: "Delete a user's rules for a resource, in all broker groups", answer: struct{}{}},

		{method: get, path: "/v1/groups/{group}/raft", serve: s.getRaft, what: "A Raft group as its member here sees it", answer: Raft{}},
		{method: get, path: "/v1/groups/{group}/reach", serve: s.getReach, what: "Which other members this one can dial", answer: []Reach{}},
		{method: get, path: "/v1/groups/{group}/events", serve: s.getEvents, what: "What happened to the group, the newest first", answer: []Event{}, query: []string{"from", "to", "after", "limit", "kind"}},
		{method: get, path: "/v1/groups/{group}/refusals", serve: s.change(s.getRefusals), what: "Requests that rules would refuse, or refused, lately", answer: broker.Refusals{}},
		{method: get, path: "/v1/groups/{group}/checking", serve: s.change(s.getChecking), what: "Requests that rules would refuse, or refused, lately, at all members", answer: Checking{}},
		{method: get, path: "/v1/groups/{group}/access", serve: s.change(s.getAccess()), what: "Users with their rules", answer: Access{}},
		{method: put, path: "/v1/groups/{group}/access", serve: changeHere(s, switchChecks), what: "Have requests checked, or not", body: Switch{}, answer: Access{}},
		{method: put, path: "/v1/groups/{group}/users/{user}", serve: changeHere(s, putUser), what: "Make a user, or change it", body: UserChange{}, answer: Access{}},
		{method: remove, path: "/v1/groups/{group}/users/{user}", serve: changeHere(s, deleteUser), what: "Delete a user with its rules", answer: Access{}},
		{method: put, path: "/v1/groups/{group}/users/{user}/rules", serve: changeHere(s, putRule), what: "Make a rule, or replace that for the same resource", body: NewRule{}, answer: Access{}},
		{method: remove, path: "/v1/groups/{group}/users/{user}/rules/{resource}", serve: changeHere(s, deleteRule), what: "Delete a user's rules for a resource", answer: Access{}},
		{method: get, path: "/v1/groups/{group}/without/{member}", serve: s.confirmWithout, what: "Whether the group serves without a member", answer: struct{}{}},
		{method: get, path: "/v1/groups/{group}/acknowledged", serve: s.acknowledged, what: "How far the log is that clients were told of"},
		{method: get, path: "/v1/groups/{group}/backup", serve: s.change(s.backup), what: "A copy of the group, as one archive"},
		{method: post, path: "/v1/groups/{group}/raft/transfer", serve: s.change(s.atLeader(s.transfer)), what: "Hand over the leadership", body: Transfer{}, answer: struct{}{}},
		{method: post, path: "/v1/groups/{group}/raft/boundary", serve: s.change(s.atLeader(s.boundary)), what: "Make an image of the state on every member", answer: Boundary{}},
		{method: post, path: "/v1/groups/{group}/members", serve: s.change(s.atLeader(s.addMember)), what: "Add a member", body: NewMember{}, answer: struct{}{}},
		{method: remove, path: "/v1/groups/{group}/members/{member}", serve: s.change(s.atLeader(s.removeMember)), what: "Remove a member", answer: struct{}{}},
		{method: post, path: "/v1/groups/{group}/members/{member}/demote", serve: s.change(s.atLeader(s.demoteMember)), what: "Make a voter a non-voter", answer: struct{}{}},

		{method: get, path: "/v1/groups/{group}/topics", serve: s.getTopics, what: "All topics", answer: []Topic{}},
		{method: get, path: "/v1/groups/{group}/topics/{topic}", serve: s.getTopic(), what: "A topic with its queues, and who reads it", answer: broker.Topic{}},
		{method: put, path: "/v1/groups/{group}/topics/{topic}", serve: s.putTopic(), what: "Make a topic, or change it", body: TopicChange{}, answer: broker.Topic{}},
		{method: get, path: "/v1/groups/{group}/topics/{topic}/access", serve: s.change(s.getTopicAccess()), what: "Who may use a topic, and by which rules", answer: TopicAccess{}},
		{method: get, path: "/v1/groups/{group}/topics/{topic}/messages", serve: s.change(s.getMessages()), what: "The newest messages, the newest first", answer: []Message{},
			query: []string{"key", "tag", "text", "queue", "until", "limit"}},
		{method: post, path: "/v1/groups/{group}/topics/{topic}/messages", serve: s.sendMessage(), what: "Send a message", body: NewMessage{}, answer: Sent{}},
		{method: get, path: "/v1/groups/{group}/messages/{message}", serve: s.change(s.getMessage()), what: "A message by its id or position, with what became of it in each consumer group", answer: Story{}},
		{method: get, path: "/v1/groups/{group}/waiting", serve: s.change(s.getWaiting()), what: "Messages that no consumer gets yet: delayed ones, and those of open transactions", answer: broker.WaitingMessages{}},
		{method: get, path: "/v1/groups/{group}/consumers", serve: s.getConsumers(), what: "All consumer groups", answer: []broker.ConsumerGroup{}},
		{method: get, path: "/v1/groups/{group}/consumers/{consumer}", serve: s.getConsumer(), what: "A consumer group with its queues and clients", answer: broker.Consumer{}},
		{method: get, path: "/v1/groups/{group}/consumers/{consumer}/history", serve: s.getLagHistory(), what: "How far a consumer group was behind, for a week, as all members have seen it; with own= as this one has", answer: []broker.LagPoint{}, query: []string{"own"}},
		{method: post, path: "/v1/groups/{group}/consumers/{consumer}/reset", serve: s.resetConsumer(), what: "Let a consumer group go on elsewhere, or say what that would do", body: Reset{}, answer: Moved{}},
		{method: post, path: "/v1/groups/{group}/consumers/{consumer}/resend", serve: s.resendDead(), what: "Send dead letters of a consumer group again, or say what that would do", body: Resend{}, answer: Resent{}},
		{method: get, path: "/v1/groups/{group}/clients", serve: s.getClients(), what: "The clients that are connected to any member", answer: []broker.Client{}},
	}
}

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", s.healthz)
	mux.HandleFunc("GET /readyz", s.readyz)
	mux.HandleFunc("GET /startupz", s.startupz)
	if s.opts.Gatherer != nil {
		mux.Handle("GET /metrics", promhttp.HandlerFor(s.opts.Gatherer, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: readTimeout}))
	}
	for _, r := range s.api() {
		if r.method != http.MethodGet {
			r.serve = s.feeds.outdatedBy(r.serve)
		}
		mux.HandleFunc(r.method+" "+r.path, r.serve)
	}
	if s.opts.Pprof && s.onLoopback() {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	mux.HandleFunc("GET /v1/openapi.json", getDescription)
	site(mux)
	return http.MaxBytesHandler(s.known(mux), bodyBytesMax)
}
