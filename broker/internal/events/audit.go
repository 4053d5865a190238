package events

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Change describes a change made by an administrator, for the audit log. The fields are those of broker.Change.
type Change struct {
	Request string
	On      string
	With    string
	By      string
	From    string
	Action  string
}

// LastBackup returns the time of the broker group's newest backup event, or the zero time if there is none.
func (rec *Recorder) LastBackup() time.Time {
	if event := rec.state.LastEvent(Backup); event != nil {
		return time.UnixMilli(event.Time)
	}
	return time.Time{}
}

// RecordChange records c in the audit log, unless it equals the previous change and follows it within 5 s. Tools repeat
// some requests for each queue or member, and those count as one change.
func (rec *Recorder) RecordChange(c Change) {
	now := rec.now()
	rec.mu.Lock()
	repeated := c == rec.lastChange && now.Sub(rec.lastChangeAt) < duplicateChangeWindow
	rec.lastChange, rec.lastChangeAt = c, now
	rec.mu.Unlock()
	if !repeated {
		rec.recordAt(now, AdminChange, "request", c.Request, "on", c.On, "with", c.With, "by", c.By, "from", c.From, "action", c.Action)
	}
}

// Audit sets r.OnEffect to record r in the audit log, if r is an administrative change. A request counts as one if it
// requires Create, Update or Delete permission. Rules with NoEffect or AuditsItself are skipped.
func (rec *Recorder) Audit(r *rpc.Request) {
	if r.Rule.Class != protocol.Admin || r.Rule.NoEffect || r.Rule.AuditsItself {
		return
	}

	changes, on := false, []string{}
	r.Rule.Needs(r, func(resource access.Resource, actions access.Action) {
		if actions&(access.Create|access.Update|access.Delete) == 0 {
			return
		}
		changes = true
		if resource.Kind != access.Cluster && len(on) < auditedResourcesMax {
			on = append(on, resource.String())
		}
	})
	if !changes {
		return
	}

	c := Change{
		Request: cmp.Or(r.Rule.Name, strconv.Itoa(int(r.Code))),
		On:      strings.Join(on, " "),
		With:    strings.TrimSpace(formatFields(r.Ext) + " " + formatACLRules(r) + formatPause(r)),
		From:    r.Origin(),
		Action:  actionOf(r),
	}
	if info, ok := protocol.Lookup(r.Code); ok {
		c.Request = info.Name
	}
	if topic, _ := r.Ext.Get("topic"); r.Code == admin.CodeUnsubscribe { // it needs no permission for the topic
		c.With = "topic=" + topic
	}
	c.By = r.Account.UserName()

	r.OnEffect = func(partial string) {
		c.With = strings.TrimSpace(partial + " " + c.With)
		rec.RecordChange(c)
	}
}

// actionOf returns the id that a tool gives to all requests of one command or click, or "".
func actionOf(r *rpc.Request) string {
	id, _ := r.Ext.Get(admin.FieldAction)
	return rpc.TruncateTo(id, 32)
}

// formatPause distinguishes a request that leaves a consumer group paused from other updates.
func formatPause(r *rpc.Request) string {
	var g protocol.SubscriptionGroupConfig
	if r.Code != protocol.CodeUpdateAndCreateSubscriptionGroup || g.Decode(r.Body) != nil || g.ConsumeEnable {
		return ""
	}
	return "consumeEnable=false"
}

// auditedResourcesMax is how many topics or consumer groups of one request are listed. More would not fit into a field
// of an event.
const auditedResourcesMax = 20

// auditedFields are the extFields that describe what a request changed. No other field is recorded, since some hold
// secrets.
var auditedFields = []string{
	"username", "accessKey", "subject", "resource", "policyType", "srcGroup", "destGroup", "readQueueNums", "writeQueueNums",
	"perm", "order", "attributes", "timestamp", "msgId", "brokerId",
	admin.LimitSendMessages, admin.LimitSendBytes, admin.LimitConsumeMessages, admin.LimitConsumeBytes,
	lightadmin.GroupField,
}

func formatFields(ext protocol.Fields) string {
	var all []string
	for _, f := range ext {
		if f.Value != "" && f.Value != "-1" && slices.Contains(auditedFields, f.Key) {
			all = append(all, f.Key+"="+f.Value)
		}
	}
	slices.Sort(all) // clients send them in any order
	return strings.Join(all, " ")
}

// formatACLRules describes the ACL rules that r creates or updates. It returns "" for any other request.
func formatACLRules(r *rpc.Request) string {
	var info protocol.ACLInfo
	putsRules := r.Code == protocol.CodeAuthCreateACL || r.Code == protocol.CodeAuthUpdateACL
	if !putsRules || info.Decode(r.Body) != nil {
		return ""
	}
	var all []string
	for _, p := range info.Policies {
		for _, e := range p.Entries {
			all = append(all, strings.ToLower(e.Decision)+" "+strings.Join(e.Actions, ",")+" "+e.Resource)
		}
	}
	return strings.Join(all, "; ")
}
