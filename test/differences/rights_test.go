package differences

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

const superUser = "root"

// accessSettings make RocketMQ check logins and rules.
func accessSettings() string {
	const template = `%[1]sEnabled=true
%[1]sProvider=org.apache.rocketmq.auth.%[1]s.provider.Default%[2]sProvider
%[1]sMetadataProvider=org.apache.rocketmq.auth.%[1]s.provider.Local%[2]sMetadataProvider
`
	return fmt.Sprintf(template, "authentication", "Authentication") + fmt.Sprintf(template, "authorization", "Authorization") +
		"initAuthenticationUser=" + toJSON(object{"username": superUser, "password": passwordOf(superUser)}) + "\n" +
		"innerClientAuthenticationCredentials=" + toJSON(object{"accessKey": superUser, "secretKey": passwordOf(superUser)})
}

// ruleSets returns the rules of each user. A rule is "DECISION ACTIONS RESOURCE", followed by "Default" for that policy
// or by a source network.
func ruleSets() map[string][]string {
	sets := map[string][]string{
		"application":      {"Allow Pub,Sub Topic:orders", "Allow Sub Group:billing"},
		"every-group":      {"Allow Pub,Sub Topic:orders", "Allow Sub Group:*"},
		"prefixes":         {"Allow All *", "Deny All Topic:or*", "Allow Pub,Get Topic:ord*", "Deny Sub Group:bill*"},
		"exact-denial":     {"Allow All *", "Allow Get Topic:*", "Deny Sub Topic:orders"},
		"default-policy":   {"Allow All * Default", "Deny Sub Topic:orders", "Deny Get Group:billing"},
		"dead-letters":     {"Allow All Topic:%DLQ%*", "Allow Sub Group:other"},
		"no-dead-letters":  {"Allow All *", "Deny All Topic:%DLQ%billing"},
		"elsewhere":        {"Allow All * 192.0.2.0/24"},
		"denied-elsewhere": {"Allow All *", "Deny All Topic:* 192.0.2.0/24", "Deny All Group:* 127.0.0.0/8"},
		"another-cluster":  {"Allow All *", "Deny All Cluster:Another"},
		"cluster-prefix":   {"Allow All Cluster:Default*"},
	}
	for _, action := range []string{"Pub", "Sub", "Create", "Update", "Delete", "Get", "List"} {
		sets["only-"+action] = []string{"Allow " + action + " *"}
		for _, resource := range []string{"Topic:*", "Group:*", "Cluster:DefaultCluster"} {
			kind, _, _ := strings.Cut(resource, ":")
			sets["only-"+action+"-"+kind] = []string{"Allow " + action + " " + resource}
			sets["no-"+action+"-"+kind] = []string{"Allow All *", "Deny " + action + " " + resource}
		}
	}
	return sets
}

func (s *side) createUser(name string, rules []string) {
	s.must(request{name: "create user", code: 3001, fields: object{"username": name},
		body: object{"username": name, "password": passwordOf(name), "userType": "Normal"}})

	entries := map[string][]any{}
	for _, rule := range rules {
		words := strings.Fields(rule)
		policy, entry := "Custom", object{"decision": words[0], "actions": strings.Split(words[1], ","), "resource": words[2]}
		switch more := words[3:]; {
		case slices.Equal(more, []string{"Default"}):
			policy = "Default"
		case len(more) > 0:
			entry["sourceIps"] = more
		}
		entries[policy] = append(entries[policy], entry)
	}
	var policies []any
	for policy, entries := range entries {
		policies = append(policies, object{"policyType": policy, "entries": entries})
	}
	s.must(request{name: "create rules", code: 3006, fields: object{"subject": "User:" + name}, body: object{"subject": "User:" + name, "policies": policies}})
}

// guardedRequests returns the requests to a broker that both products serve.
func guardedRequests() []request {
	rules := object{"subject": "User:nobody", "policies": []any{object{"entries": []any{object{"decision": "Allow", "actions": []any{"Get"}, "resource": "*"}}}}}
	all := slices.Concat(clientRequests(), adminRequests(), []request{
		sendHalf.as("a half message"),
		endTransaction.with("topic", "orders").as("with its topic"),
		send.with("b", "%RETRY%billing").with("a", "billing").with("e", 0).as("to a retry topic"),
		send.with("b", "%DLQ%billing").with("e", 0).as("to dead letters"),
		pull.with("topic", "%RETRY%billing").as("retries"),
		pull.with("topic", "%DLQ%billing").with("consumerGroup", "other").as("dead letters"),
		{name: "pop", code: 200050, fields: object{
			"consumerGroup": "other", "topic": "idle", "queueId": -1, "maxMsgNums": 1, "invisibleTime": 1000, "pollTime": 0, "bornTime": "$now", "initMode": 0,
		}},
		{name: "list users", code: 3005},
		{name: "get user", code: 3004, fields: object{"username": "nobody"}},
		{name: "create user", code: 3001, fields: object{"username": "$newName"}, body: object{"username": "$newName", "password": "a-password"}},
		{name: "delete user", code: 3003, fields: object{"username": "$newName"}},
		{name: "list rules", code: 3010},
		{name: "get rules", code: 3009, fields: object{"subject": "User:nobody"}},
		{name: "create rules", code: 3006, fields: object{"subject": "User:nobody"}, body: rules},
		{name: "delete rules", code: 3008, fields: object{"subject": "User:nobody"}},
	})
	return slices.DeleteFunc(all, func(r request) bool {
		isUnsupported := slices.Contains([]int32{60, 353, 2003, 2004}, r.code)
		return r.toNameServer || isUnsupported || r.code == protocol.CodeGetBrokerHAStatus || strings.Contains(r.name, "another key") // 907 takes a second
	})
}

// copiedUser is what the test reads of the output of raftmq acl copy.
type copiedUser struct {
	User        string
	Differences []struct {
		AllowsMore bool `json:"allows_more"`
		Requests   []int32
	}
}

// allows asks again if a busy broker has not looked at the request. RocketMQ also refuses to delete rules that do not
// exist with the code for a missing permission.
func (s *side) allows(r request) bool {
	resp := s.ask(r)
	for tries := 0; tries < 2 && (resp.Code == noResponse || resp.Code == protocol.SystemBusy); tries++ {
		resp = s.ask(r)
	}
	return resp.Code != protocol.NoPermission || strings.Contains(resp.Remark, "not exist")
}

func TestCopiedRulesMeanTheSameOrTheCopySaysOtherwise(t *testing.T) {
	if !*withRocketMQ {
		t.Skip("needs -rocketmq")
	}
	for _, version := range []string{"5.5.0", "5.5.1"} { // the second one checks rules for more requests
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			compareRights(t, startRocketMQ(t, accessSettings(), "MAVEN_ARGS=-Drocketmq.version="+version), startRaftMQ(t))
		})
	}
}

func compareRights(t *testing.T, theirNameServer, ourNameServer string) {
	passwordFile := harness.WriteFile(t, t.TempDir(), "password", passwordOf(superUser))
	login := []string{"-n", ourNameServer, "--access-key", superUser, "--secret-key-file", passwordFile}
	harness.MustRun(t, "user", "create", superUser, "--super", "--password-file", passwordFile, "-n", ourNameServer)
	rocketMQ, raftMQ := newSide(t, theirNameServer, superUser), newSide(t, ourNameServer, superUser)
	for _, s := range []*side{rocketMQ, raftMQ} {
		s.must(createGroup.withBody(object{"groupName": "other"}))
		s.createTopic("%DLQ%billing")
	}

	sets := ruleSets()
	rocketMQ.createUser("nobody", []string{"Allow Get *"})
	for user, rules := range sets {
		rocketMQ.createUser(user, rules)
	}
	var copied []copiedUser
	output := harness.MustRun(t, append([]string{"acl", "copy", "--from", rocketMQ.broker, "-o", "json"}, login...)...)
	harness.Must(t, json.Unmarshal([]byte(output), &copied))
	harness.MustRun(t, append([]string{"acl", "on", "--yes"}, login...)...)

	isAnnounced := func(user string, code int32, allowsMore bool) bool {
		i := slices.IndexFunc(copied, func(c copiedUser) bool { return c.User == user })
		for _, d := range copied[i].Differences {
			if d.AllowsMore == allowsMore && slices.Contains(d.Requests, code) {
				return true
			}
		}
		return false
	}
	compared, more, less := 0, 0, 0
	for _, r := range guardedRequests() {
		silent := map[bool][]string{}
		users := slices.Sorted(maps.Keys(sets))
		if r.code == protocol.CodeConsumerSendMsgBack { // raftmq delays each refusal for seconds
			users = []string{"every-group", "exact-denial", "no-Sub-Group", "only-Sub"}
		}
		raftMQ.disconnect() // a refusal changes some later answers on its connection
		for _, r.user = range users {
			r.fromConsumer = false
			theirs, ours := rocketMQ.allows(r), raftMQ.allows(r)
			compared++
			if theirs == ours {
				continue
			}
			if ours {
				more++
			} else {
				less++
			}
			if !isAnnounced(r.user, r.code, ours) {
				silent[ours] = append(silent[ours], r.user)
			}
		}
		for allowsMore, users := range silent {
			t.Errorf("%s (%d): allowed by raftmq %t and by RocketMQ %t, without a word, for %s", r.name, r.code, allowsMore, !allowsMore, users)
		}
	}
	t.Logf("%d users, %d requests: raftmq allows %d that RocketMQ refuses, and refuses %d that it allows", len(sets), compared, more, less)
}
