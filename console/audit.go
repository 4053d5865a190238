package console

import (
	"net/http"

	"github.com/raftmq/raftmq/broker"
)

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
func (l localMembers) auditMessages(r *http.Request, i *broker.Inspector, o *operator, request, on, with string) {
	c := broker.Change{Request: request, On: on, With: with, From: clientOf(r)}
	if i.Checks() {
		c.By = r.Header.Get(headerAccessKey)
	}
	for _, m := range l {
		if m.Status().Name == o.broker {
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
