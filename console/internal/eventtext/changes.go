package eventtext

import (
	"cmp"
	"strings"
)

// Request names in the audit events of changes that do not pass through the client port.
const (
	AddMember    = "ADD_MEMBER"
	RemoveMember = "REMOVE_MEMBER"
	DemoteMember = "DEMOTE_MEMBER"
	Drain        = "DRAIN"
	Undrain      = "UNDRAIN"
	Reload       = "RELOAD"
	Snapshot     = "MAKE_IMAGE"
	Send         = "SEND_MESSAGE"
	Resend       = "RESEND_DEAD_LETTERS"
	Redeliver    = "REDELIVER_MESSAGE"
	SkipObject   = "SKIP_OBJECT"
	TakeOver     = "TAKE_OVER_ARCHIVE"
	Discard      = "DISCARD_ARCHIVE"
)

// Phrases has the verb phrase for each request in an audit event. The resource follows the phrase.
var Phrases = map[string]string{
	"UPDATE_AND_CREATE_TOPIC":                  "created or updated",
	"UPDATE_AND_CREATE_TOPIC_LIST":             "created or updated",
	"DELETE_TOPIC_IN_BROKER":                   "deleted",
	"UPDATE_AND_CREATE_SUBSCRIPTIONGROUP":      "created or updated",
	"UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST": "created or updated",
	"UNSUBSCRIBE":                              "deleted a subscription of",
	"DELETE_SUBSCRIPTIONGROUP":                 "deleted",
	"INVOKE_BROKER_TO_RESET_OFFSET":            "reset offsets:",
	"CLONE_GROUP_OFFSET":                       "copied offsets:",
	"SET_MESSAGE_REQUEST_MODE":                 "changed the request mode (pull or pop):",
	"RESUME_CHECK_HALF_MESSAGE":                "resumed a transaction:",
	"CONTROLLER_ELECT_MASTER":                  "requested a leader election",
	"AUTH_CREATE_USER":                         "created a user",
	"AUTH_UPDATE_USER":                         "updated a user",
	"AUTH_DELETE_USER":                         "deleted a user",
	"AUTH_CREATE_ACL":                          "created ACL rules",
	"AUTH_UPDATE_ACL":                          "updated ACL rules",
	"AUTH_DELETE_ACL":                          "deleted ACL rules",
	"UPDATE_AND_CREATE_ACL_CONFIG":             "created or updated an account",
	"DELETE_ACL_CONFIG":                        "deleted an account",
	"EXPORT_PASSWORDS":                         "exported the password hashes of all users",
	"TRIM_TOPIC":                               "trimmed",
	"SET_QUOTA":                                "set a quota",
	"DELETE_QUOTA":                             "deleted a quota",
	"PLACEMENT_CHANGE":                         "placed the queues of",
	"PLACEMENT_FIX_LAYOUT":                     "fixed the queue layout of",
	"RESIZE_TOPIC":                             "started or cancelled a resize of",
	"DELETE_LIGHT_QUEUE":                       "deleted a light queue or its offset:",
	AddMember:                                  "added a member",
	RemoveMember:                               "removed a member",
	DemoteMember:                               "demoted a member",
	Drain:                                      "drained a node",
	Undrain:                                    "returned a node to service",
	Reload:                                     "reloaded the configuration",
	Snapshot:                                   "took a snapshot",
	Send:                                       "sent a message:",
	Resend:                                     "resent dead letters:",
	Redeliver:                                  "redelivered a message:",
	SkipObject:                                 "skipped an archived object",
	TakeOver:                                   "took over the archive",
	Discard:                                    "discarded the archive",
}

// describeChange returns the text of an audit event.
func describeChange(f map[string]string) string {
	who, deed := "a client", Phrases[f["request"]]
	if f["by"] != "" {
		who = "user " + f["by"]
	}
	if deed == "" {
		deed = "sent " + f["request"]
	}
	text := who + " at " + f["from"] + " " + deed
	if f["on"] != "" {
		text += " " + f["on"]
	}
	if f["with"] != "" {
		text += " (" + f["with"] + ")"
	}
	return text
}

// Action returns a key that the events of one command or click have in common, in all broker groups, if they concern
// the same topic, consumer group or user. It is "" if the client did not identify its action. minor means that the
// event is implied if the action has another that is not minor.
func Action(f map[string]string) (key string, minor bool) {
	if f["action"] == "" {
		return "", false
	}
	subject := cmp.Or(f["on"], f["with"])
	for resource := range strings.FieldsSeq(f["on"]) {
		for _, prefix := range []string{"Group:", "Topic:%RETRY%", "Topic:%DLQ%"} {
			if group, ok := strings.CutPrefix(resource, prefix); ok {
				subject, minor = "Group:"+group, f["request"] == "DELETE_TOPIC_IN_BROKER"
			}
		}
	}
	host, _, _ := strings.Cut(f["from"], " ")
	// A new user reaches the other broker groups through the catalog, so the tool updates it there.
	return strings.Join([]string{f["action"], f["by"], host, subject}, "/"), minor || f["request"] == "AUTH_UPDATE_USER"
}
