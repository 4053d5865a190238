package access

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/remoting/message"
)

const replyTopic = "DefaultCluster_REPLY_TOPIC"

// decision identifies one request of one account. The topic or the group is empty if the request names none.
type decision struct{ account, request, topic, group string }

// decisionTable is requests.txt with RocketMQ's decisions from decisions.golden.
type decisionTable struct {
	topics, groups, requests []string
	templates                map[string]string // by request
	secrets                  map[string]string // by account
	denied                   map[decision]bool
}

func readDecisionTable(t *testing.T) *decisionTable {
	input, golden := dataLines(t, "requests.txt"), dataLines(t, "decisions.golden")
	table := &decisionTable{topics: strings.Fields(input[0])[1:], groups: strings.Fields(input[1])[1:],
		templates: map[string]string{}, secrets: map[string]string{}, denied: map[decision]bool{}}
	for _, line := range input[2:] {
		name, template := cutWord(line)
		table.requests, table.templates[name] = append(table.requests, name), template
	}
	if !slices.Equal(golden[:3], []string{input[0], input[1], "requests " + strings.Join(table.requests, " ")}) {
		t.Fatal("decisions.golden does not match requests.txt: run test/compat/acl/regenerate.sh")
	}
	var account string
	for _, line := range golden[3:] {
		words := strings.Fields(line)
		if words[0] == "account" {
			account, table.secrets[words[1]] = words[1], words[2]
			continue
		}
		for request := range strings.SplitSeq(words[0], ",") {
			for i, d := range table.decisions(account, request) {
				table.denied[d] = strings.Join(words[1:], "")[i] == '-'
			}
		}
	}
	return table
}

// decisions lists the variants of a request in the order of decisions.golden.
func (table *decisionTable) decisions(account, request string) (all []decision) {
	values := func(placeholder string, names []string) []string {
		if strings.Contains(table.templates[request], placeholder) {
			return names
		}
		return []string{""}
	}
	for _, group := range values("$GROUP", table.groups) {
		for _, topic := range values("$TOPIC", table.topics) {
			all = append(all, decision{account, request, topic, group})
		}
	}
	return all
}

// hasPermission reports whether, by RocketMQ's decisions about sends and pulls, the account has the permission that a
// producer's or consumer's request needs here. Such a request must be allowed after the import, even though RocketMQ
// did not check it.
func (table *decisionTable) hasPermission(d decision) bool {
	topic := storedTopic(d)
	sub := topic == "" || !table.denied[decision{d.account, "12", topic, ""}]
	pub := !table.denied[decision{d.account, "10", topic, ""}]
	if message.IsRetryTopic(topic) {
		pub = sub
	}
	switch {
	case d.is("320 324 325 370 37"):
		return pub || topic == replyTopic
	case d.is("351"):
		return (pub && topic != message.TraceTopic) || sub // sending traces needs no permission
	}
	return sub && !table.denied[decision{d.account, "38", "", d.group}]
}

func (d decision) is(requests string) bool {
	return slices.Contains(strings.Fields(requests), d.request)
}

// Requests that RocketMQ 4.9.8 allows every account.
const (
	uncheckedData    = "320 324 325 370 37 33 36 14 29 30 31 32 41 42 309 351 352 361 400 200050 200051 200052 200053 200054 200055 200070 200071 200151"
	uncheckedReads   = "202 203 208 223 300 303 307 321 343 345 21 26 28 43 45 52 54 61 201 204 305 308 315 317 328 402 907 1005 1006 1007 3004 3005 3009 3010 200074 200075 200076 200077 200078"
	uncheckedUpdates = "222 323 401 18 225 513 200079"
	uncheckedCluster = "50 51 53 306 314 316 329 1002 3001 3002 3003 3006 3007 3008"
)

// listedDifference is a statement in the output of the import, and the decisions that it accounts for.
type listedDifference struct {
	says     string
	allowed  bool   // raftmq's decision, which is the opposite of RocketMQ's
	requests string // empty for any request
	applies  func(decision) bool
	grant    bool // the next line of the output is a command that allows the requests
}

func listedDifferences(table *decisionTable) []listedDifference {
	always := func(decision) bool { return true }
	ownsRetryTopic := func(d decision) bool { return !table.denied[decision{d.account, "12", d.topic, ""}] }
	return []listedDifference{
		{says: "beyond the account's own topics and consumer groups", requests: uncheckedData, grant: true,
			applies: func(d decision) bool { return !table.hasPermission(d) }},
		{says: "reading status", requests: uncheckedReads, grant: true, applies: always},
		{says: "resetting offsets", requests: uncheckedUpdates, grant: true, applies: always},
		{says: "changing accounts", requests: uncheckedCluster, grant: true, applies: always},
		{says: "Here each needs a rule", requests: "5002 5003", applies: always}, // deletions that RocketMQ 4 does not know
		{says: "needs SUB on GROUP", requests: "10 310", applies: func(d decision) bool { return message.IsRetryTopic(d.topic) && !ownsRetryTopic(d) }},
		{says: "checked the sender's producer group", allowed: true, requests: "310",
			applies: func(d decision) bool { return message.IsRetryTopic(d.topic) && ownsRetryTopic(d) }},
		{says: "may publish to the cluster's reply topic", allowed: true, requests: "10 310", applies: func(d decision) bool { return d.topic == replyTopic }},
		{says: replyTopic + "=SUB also denies sending replies", requests: "320 324 325 370 37",
			applies: func(d decision) bool { return d.account == "system-topics" && d.topic == replyTopic }},
		{says: "account narrower-than-sub may not read every topic",
			applies: func(d decision) bool { return d.account == "narrower-than-sub" && message.IsForbiddenTarget(d.topic) }},
		{says: "account narrower-than-pub may not publish to every topic",
			applies: func(d decision) bool { return d.account == "narrower-than-pub" && message.IsForbiddenTarget(d.topic) }},
		{says: "administrator admin-with-names becomes a super user", allowed: true, applies: func(d decision) bool { return d.account == "admin-with-names" }},
	}
}

// The accounts in testdata are imported into a running broker, which must then decide each request as RocketMQ 4.9.8
// does, or as the import says.
func TestImportDecidesLikeRocketMQ(t *testing.T) {
	table := readDecisionTable(t)
	b := startImportedBroker(t, table)
	differences := listedDifferences(table)
	for _, difference := range differences {
		if !strings.Contains(b.output, difference.says) {
			t.Errorf("the import does not say %q:\n%s", difference.says, b.output)
		}
	}
	if strings.Contains(b.output, "canary") {
		t.Errorf("the import shows a password:\n%s", b.output)
	}
	t.Run("the table has every request code", func(t *testing.T) { b.checkOtherCodesAreNotServed(t) })
	t.Run("the listed commands grant the requests", func(t *testing.T) { checkGrants(t, b, differences) })

	explained, compared, differing, unlisted := make([]int, len(differences)), 0, 0, 0
	for _, request := range table.requests { // in order: the last requests delete topics and groups
		for d, allowed := range decideForAllAccounts(t, b, request) {
			compared++
			if allowed != table.denied[d] {
				continue
			}
			differing++
			i := slices.IndexFunc(differences, func(l listedDifference) bool {
				return l.allowed == allowed && (l.requests == "" || d.is(l.requests)) && l.applies(d)
			})
			if i >= 0 {
				explained[i]++
			} else if unlisted++; unlisted <= 30 {
				t.Errorf("%+v: allowed is %v here and %v in RocketMQ, and the import does not list that", d, allowed, !allowed)
			}
		}
	}
	for i, count := range explained {
		if count == 0 {
			t.Errorf("the import says %q, but no decision differs in that way", differences[i].says)
		}
	}
	t.Logf("%d accounts, %d requests: %d decisions compared, %d differ %v, %d unlisted",
		len(table.secrets), len(table.requests), compared, differing, explained, unlisted)
}

func decideForAllAccounts(t *testing.T, b *importedBroker, request string) map[decision]bool {
	var mu sync.Mutex
	var wg sync.WaitGroup
	all := map[decision]bool{}
	for account := range b.table.secrets {
		wg.Go(func() {
			own := map[decision]bool{}
			for _, d := range b.table.decisions(account, request) {
				own[d] = b.allows(t, d)
			}
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(all, own)
		})
	}
	wg.Wait()
	return all
}

// checkGrants runs each command that the import suggests for an account without permissions. The requests must be
// denied before and allowed afterwards.
func checkGrants(t *testing.T, b *importedBroker, differences []listedDifference) {
	const account = "no-defaults"
	for _, difference := range differences {
		if !difference.grant {
			continue
		}
		expect := func(want bool) {
			for _, request := range strings.Fields(difference.requests) {
				if d := b.table.decisions(account, request)[0]; b.allows(t, d) != want {
					t.Errorf("%s: %+v: allowed is %v", difference.says, d, !want)
				}
			}
		}
		_, rest, _ := strings.Cut(b.output, difference.says)
		line := strings.NewReplacer("USER", account, "Topic:NAME", "Topic:"+b.table.topics[0], "Group:NAME", "Group:"+b.table.groups[0], "'", "").
			Replace(strings.Split(rest, "\n")[1])
		expect(false)
		b.administer(strings.Fields(line)[1:]...)
		expect(true)
		b.administer("acl", "delete", account, "--all")
	}
	b.administer(importArguments...)
}

func requestCode(request string) int32 {
	number, _, _ := strings.Cut(request, "/")
	code, err := strconv.ParseInt(number, 10, 32)
	if err != nil {
		panic(fmt.Sprintf("requests.txt: %v", err))
	}
	return int32(code)
}
