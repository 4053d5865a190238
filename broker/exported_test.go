package broker

import (
	"testing"

	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// exportedAs says where raftmq export writes what each request stores in the cluster catalog, or why it does not.
// cmd/internal/contract checks that it does.
var exportedAs = map[int32]string{
	protocol.CodeUpdateAndCreateTopic:                 "topic",
	protocol.CodeUpdateAndCreateTopicList:             "topic",
	protocol.CodeUpdateAndCreateStaticTopic:           "logical_queues",
	protocol.CodeDeleteTopicInBroker:                  "topic",
	protocol.CodeDeleteTopicInBrokerList:              "topic",
	protocol.CodeUpdateAndCreateSubscriptionGroup:     "group",
	protocol.CodeUpdateAndCreateSubscriptionGroupList: "group",
	protocol.CodeDeleteSubscriptionGroup:              "group",
	protocol.CodeDeleteSubscriptionGroupList:          "group",
	protocol.CodeSetMessageRequestMode:                "pop",
	protocol.CodeUpdateBrokerConfig:                   "broker_config",
	protocol.CodeUpdateAndCreateACLConfig:             "user",
	protocol.CodeDeleteACLConfig:                      "user",
	protocol.CodeAuthCreateUser:                       "user",
	protocol.CodeAuthUpdateUser:                       "user",
	protocol.CodeAuthDeleteUser:                       "user",
	protocol.CodeAuthCreateACL:                        "rule",
	protocol.CodeAuthUpdateACL:                        "rule",
	protocol.CodeAuthDeleteACL:                        "rule",

	reqcode.SetQuota:            "quota",
	reqcode.DeleteQuota:         "quota",
	reqcode.PlacementStatus:     "nothing: it reads the placement of a topic",
	reqcode.PlacementChange:     "broker_groups and layout",
	reqcode.SetBrokerGroupState: "nothing: a step of a retirement",
	reqcode.FixLayout:           "ordered and selector",
	reqcode.Resize:              "layout, once the resize is complete",
	reqcode.Retire:              "nothing: a retirement changes the broker groups themselves",
	reqcode.Unsubscribe:         "nothing: subscriptions are data, like offsets",
}

func TestExportKnowsEveryRequestThatChangesTheCatalog(t *testing.T) {
	rules := startingRules()
	for code, rule := range rules {
		if rule.ChangesCatalog && exportedAs[code] == "" {
			t.Errorf("request %d changes the catalog: make raftmq export write what it stores, and add it to exportedAs", code)
		}
	}
	for code := range exportedAs {
		if rule := rules[code]; rule == nil || !rule.ChangesCatalog {
			t.Errorf("request %d no longer changes the catalog: remove it from exportedAs", code)
		}
	}
}
