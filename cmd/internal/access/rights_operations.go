package access

import (
	"net/netip"
	"slices"

	"github.com/raftmq/raftmq/broker/access"
)

// operation is what some requests do, with the permissions that RocketMQ and raftmq require for it. test/differences
// checks the tables against raftmq, and against RocketMQ 5.5.0 and 5.5.1.
type operation struct {
	what     string
	requests []int32
	needs    []need
}

// need is what an operation requires on one of its resources.
type need struct {
	kind   access.Kind
	theirs access.Action // any of them; 0: nothing
	ours   permission

	isOnAll bool // only rules without a name, such as Topic:*, decide
}

func (n need) concerns(on access.Resource) bool {
	return on.Kind == n.kind && (!n.isOnAll || on.Name == anyName)
}

type permission func(rules *access.Rules, on access.Resource, from netip.Addr) bool

func nothing(*access.Rules, access.Resource, netip.Addr) bool { return true }

func anyOf(actions access.Action) permission {
	return func(rules *access.Rules, on access.Resource, from netip.Addr) bool {
		on, actions := rules.Resolve(on, actions)
		allowed, _ := rules.Decide(on, actions, from)
		return allowed
	}
}

// viewProgress and viewMessages are the broker's permissions of these names.
func viewProgress(rules *access.Rules, on access.Resource, from netip.Addr) bool {
	return anyOf(get)(rules, on, from) || anyOf(sub)(rules, on, from)
}

func viewMessages(rules *access.Rules, on access.Resource, from netip.Addr) bool {
	resolved, _ := rules.Resolve(on, sub)
	_, rule := rules.Decide(resolved, sub, from)
	return (rule == nil || !rule.Deny) && anyOf(sub|get)(rules, on, from)
}

const (
	pub, sub, get, list    = access.Pub, access.Sub, access.Get, access.List
	create, update, remove = access.Create, access.Update, access.Delete
)

func onTopic(theirs access.Action, ours permission) need {
	return need{kind: access.Topic, theirs: theirs, ours: ours}
}

func onGroup(theirs access.Action, ours permission) need {
	return need{kind: access.Group, theirs: theirs, ours: ours}
}

func onCluster(theirs access.Action, ours permission) need {
	return need{kind: access.Cluster, theirs: theirs, ours: ours}
}

// onAll is what only RocketMQ requires, on all topics or all consumer groups together.
func onAll(kind access.Kind, theirs access.Action) need {
	return need{kind: kind, theirs: theirs, ours: nothing, isOnAll: true}
}

func op(what string, requests []int32, needs ...need) operation {
	return operation{what, requests, needs}
}

// version551 is the ordinal of V5_5_1 in MQVersion. That release checks rules for many more requests.
const version551 = 515

// operationsOf returns the operations with the permissions that a version of RocketMQ requires.
func operationsOf(version int32) []operation {
	if version < version551 {
		return slices.Concat(commonOperations, operationsBefore551)
	}
	return slices.Concat(commonOperations, operationsSince551)
}

var commonOperations = []operation{
	op("send", []int32{10, 37, 310, 320, 370}, onTopic(pub, anyOf(pub))),
	op("consume", []int32{11, 34, 41, 42, 361, 200050, 200051, 200052, 200053, 200054}, onTopic(sub, anyOf(sub)), onGroup(sub, anyOf(sub))),
	op("join consumer groups", []int32{10, 11, 35, 36, 309, 310}, onGroup(sub, anyOf(sub))),
	op("list consumers", []int32{38}, onGroup(sub|get, anyOf(sub|get))),
	op("read consumer offsets", []int32{14}, onTopic(sub|get, anyOf(sub|get)), onGroup(sub|get, anyOf(sub|get))),
	op("commit", []int32{15}, onTopic(sub|update, anyOf(sub|update)), onGroup(sub|update, anyOf(sub|update))),
	op("look up messages by key", []int32{12}, onTopic(sub|get, viewMessages)),
	op("look up messages by id", []int32{33}, onTopic(get, viewMessages)),
	op("read a topic's status", []int32{202}, onTopic(get, viewProgress)),
	op("read a topic's settings", []int32{351}, onTopic(get, anyOf(pub|sub|get))),
	op("read a consumer group's settings", []int32{352}, onGroup(get, anyOf(sub|get))),
	op("read progress", []int32{208, 303}, onTopic(get, viewProgress), onGroup(get, viewProgress)),
	op("list a consumer group's topics", []int32{343}, onGroup(get, viewProgress)),
	op("inspect topics", []int32{300}, onTopic(get, anyOf(get))),
	op("inspect queues", []int32{321}, onTopic(get, anyOf(get)), onGroup(get, anyOf(sub|get))),
	op("count waiting pops", []int32{200055}, onTopic(get, anyOf(sub|get)), onGroup(get, anyOf(sub|get))),
	op("inspect consumers", []int32{203, 307}, onGroup(get, anyOf(get))),
	op("inspect subscriptions", []int32{223, 345}, onTopic(get, nothing), onGroup(get, anyOf(get))),
	op("create and change topics", []int32{17}, onTopic(create, anyOf(create|update))),
	op("delete topics", []int32{215}, onTopic(remove, anyOf(remove))),
	op("delete consumer groups", []int32{207}, onGroup(remove, anyOf(remove))),
	op("reset offsets", []int32{222}, onTopic(update, anyOf(update)), onGroup(update, anyOf(update))),
	op("clone offsets", []int32{314}, onTopic(update, nothing), onGroup(update, nothing), onCluster(0, anyOf(update))),
	op("compare offsets", []int32{308}, onTopic(get, nothing), onGroup(get, nothing), onCluster(0, anyOf(get))),
	op("inspect the cluster and its users", []int32{204, 315, 317, 328, 3004, 3005, 3009, 3010}, onCluster(get, anyOf(get))),
	op("manage users and rules", []int32{3001, 3002, 3003, 3006, 3007, 3008}, onCluster(update, anyOf(update))),
	op("end transactions without naming the topic", []int32{37}, onTopic(0, anyOf(pub))),
	op("send back the messages of any topic", []int32{36}, onTopic(0, viewMessages), onGroup(sub, anyOf(sub))),
}

var operationsBefore551 = []operation{
	op("read offsets", []int32{29, 30, 31, 32}, onTopic(get, anyOf(sub|get))),
	op("list topics and consumer groups", []int32{21, 201, 305}, onCluster(0, anyOf(get|list))),
	op("read the broker's status, settings and all offsets", []int32{26, 28, 43, 45, 61, 402}, onCluster(0, anyOf(get))),
	op("change the broker's settings", []int32{25, 306, 316, 329}, onCluster(0, anyOf(update))),
	op("create and change consumer groups", []int32{200, 225}, onGroup(0, anyOf(create|update))),
	op("create topics in a list", []int32{18}, onTopic(0, anyOf(create|update))),
	op("set the request mode", []int32{401}, onGroup(0, anyOf(update))),
	op("ask for an assignment", []int32{400}, onTopic(0, anyOf(sub)), onGroup(0, anyOf(sub))),
}

var operationsSince551 = []operation{
	op("read offsets", []int32{29, 30}, onTopic(sub|get, anyOf(sub|get))),
	op("read the oldest offsets and times", []int32{31, 32}, onTopic(get, anyOf(sub|get))),
	op("list topics", []int32{21, 305}, onAll(access.Topic, list), onCluster(0, anyOf(get|list))),
	op("list consumer groups", []int32{201}, onAll(access.Group, list), onCluster(0, anyOf(get|list))),
	op("read the broker's status, settings and all offsets", []int32{26, 28, 43, 45}, onCluster(get, anyOf(get))),
	op("count scheduled messages", []int32{61}, onAll(access.Topic, list), onCluster(0, anyOf(get))),
	op("list request modes", []int32{402}, onAll(access.Topic, list), onAll(access.Group, list), onCluster(0, anyOf(get))),
	op("change the broker's settings", []int32{25, 306, 316, 329}, onCluster(update, anyOf(update))),
	op("create and change consumer groups", []int32{200, 225}, onGroup(create, anyOf(create|update))),
	op("create topics in a list", []int32{18}, onTopic(create, anyOf(create|update))),
	op("set the request mode", []int32{401}, onTopic(sub, nothing), onGroup(update, anyOf(update))),
	op("ask for an assignment", []int32{400}, onTopic(sub, anyOf(sub)), onGroup(sub, anyOf(sub))),
	op("check a filter's syntax", []int32{46}, onTopic(sub, nothing), onGroup(sub, nothing)),
}
