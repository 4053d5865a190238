package console

import (
	"net/http"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
)

// Request names in the audit events of changes that do not pass through the client port.
const (
	requestAddMember    = "ADD_MEMBER"
	requestRemoveMember = "REMOVE_MEMBER"
	requestDemoteMember = "DEMOTE_MEMBER"
	requestDrain        = "DRAIN"
	requestUndrain      = "UNDRAIN"
	requestReload       = "RELOAD"
	requestImage        = "MAKE_IMAGE"
	requestSend         = "SEND_MESSAGE"
	requestResend       = "RESEND_DEAD_LETTERS"
	requestSkipObject   = "SKIP_OBJECT"
	requestTakeOver     = "TAKE_OVER_ARCHIVE"
	requestDiscard      = "DISCARD_ARCHIVE"
)

// changeKinds are the kinds of events that administrators cause.
var changeKinds = []string{
	broker.EventChange, broker.EventSettings, broker.EventBackup, broker.EventTransferred, broker.EventDrained, broker.EventUndrained,
	broker.EventAdded, broker.EventPromoted, broker.EventDemoted, broker.EventRemoved,
}

// auditChange records a change that did not pass through the client port in the member's event log.
func auditChange(r *http.Request, m Member, request, with string) {
	c := broker.Change{Request: request, With: with, From: clientOf(r)}
	if logins := callerOf(r).logins; len(logins) > 0 {
		c.By = logins[0].User()
	}
	recordChange(m, c)
}

func recordChange(m Member, c broker.Change) {
	if keeps, ok := current(m).(interface{ NoteChange(c broker.Change) }); ok {
		keeps.NoteChange(c)
	}
}

// auditMembership records a membership change of the broker group in the path, unless err is set. It returns err.
func (l localMembers) auditMembership(r *http.Request, request, member string, err error) error {
	for _, m := range l {
		if err == nil && m.Status().Name == r.PathValue("group") {
			auditChange(r, m, request, "member="+member)
		}
	}
	return err
}

// auditAll records a change of the whole process in the event log of every local member.
func (l localMembers) auditAll(r *http.Request, request string) {
	for _, m := range l {
		auditChange(r, m, request, "node="+m.Status().Node)
	}
}

// auditMessages records messages that were sent through the admin port. The user is recorded only if access control has
// verified it.
func (l localMembers) auditMessages(r *http.Request, i *broker.Inspector, request, on, with string) {
	c := broker.Change{Request: request, On: on, With: with, From: clientOf(r)}
	if i.Checks() {
		c.By = r.Header.Get(headerAccessKey)
	}
	for _, m := range l {
		if m.Status().Name == r.PathValue("group") {
			recordChange(m, c)
		}
	}
}

// clientOf returns the client's host, as "CLIENT through NODE" if a node sent the request on the client's behalf.
func clientOf(r *http.Request) string {
	host := hostOf(r.RemoteAddr)
	if wants := callerOf(r).clientHost; wants != "" && wants != host {
		return wants + " through " + host
	}
	return host
}

// requestPhrases has the verb phrase for each request in an audit event. The resource follows the phrase.
var requestPhrases = map[string]string{
	"UPDATE_AND_CREATE_TOPIC":                  "created or updated",
	"UPDATE_AND_CREATE_TOPIC_LIST":             "created or updated",
	"DELETE_TOPIC_IN_BROKER":                   "deleted",
	"UPDATE_AND_CREATE_SUBSCRIPTIONGROUP":      "created or updated",
	"UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST": "created or updated",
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
	requestAddMember:                           "added a member",
	requestRemoveMember:                        "removed a member",
	requestDemoteMember:                        "demoted a member",
	requestDrain:                               "drained a node",
	requestUndrain:                             "returned a node to service",
	requestReload:                              "reloaded the configuration",
	requestImage:                               "took a snapshot",
	requestSend:                                "sent a message:",
	requestResend:                              "resent dead letters:",
	requestSkipObject:                          "skipped an archived object",
	requestTakeOver:                            "took over the archive",
	requestDiscard:                             "discarded the archive",
}

// describeChange returns the text of an audit event.
func describeChange(f map[string]string) string {
	who, deed := "a client", requestPhrases[f["request"]]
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

// filterKinds keeps the events that match kinds.
func filterKinds(kinds []string, all []state.Event) []state.Event {
	return slices.DeleteFunc(all, func(e state.Event) bool { return !matchesKinds(kinds, e.Kind, e.Fields) })
}

// matchesKinds reports whether an event matches a filter. "-kind" excludes a kind, and a filter with only exclusions
// matches all other kinds. An election after a requested transfer also matches the kind of transfers.
func matchesKinds(kinds []string, kind string, fields map[string]string) bool {
	if kind == broker.EventElection && fields["cause"] == broker.CauseTransferred && slices.Contains(kinds, broker.EventTransferred) {
		return true
	}
	some := slices.ContainsFunc(kinds, func(kind string) bool { return !strings.HasPrefix(kind, "-") })
	return (!some || slices.Contains(kinds, kind)) && !slices.Contains(kinds, "-"+kind)
}

// parseKinds parses a comma-separated list of event kinds. "changes" expands to changeKinds.
func parseKinds(text string) (kinds []string) {
	for _, kind := range splitList(text) {
		if kind == "changes" {
			kinds = append(kinds, changeKinds...)
		} else {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}
