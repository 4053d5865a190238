package auth

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Quotas: SET_QUOTA, DELETE_QUOTA and LIST_QUOTAS, which RocketMQ does not have. They are replicated in the same table
// as users and rules.
//
// A quota does not depend on its subject. The subject may exist only in other broker groups, so the command checks for
// it, not the broker. Deleting the subject keeps the quota, because a tenant could otherwise shed it by deleting and
// recreating a topic or a consumer group.

// quotaAdmin serves the administration of quotas.
type quotaAdmin struct{ *accessAdmin }

func newQuotaAdmin(d *Deps) *quotaAdmin { return &quotaAdmin{newAccessAdmin(d)} }

func (a *quotaAdmin) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: admin.CodeSetQuota, Name: "SET_QUOTA", Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, ChangesCatalog: true, Handle: a.setQuota},
		{Code: admin.CodeDeleteQuota, Name: "DELETE_QUOTA", Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, ChangesCatalog: true, Handle: a.deleteQuota},
		{Code: admin.CodeListQuotas, Name: "LIST_QUOTAS", Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: a.listQuotas},
	}
}

// decodeQuota decodes the header of a quota request. Only a list may come without a subject.
func (a *quotaAdmin) decodeQuota(r *rpc.Request) (subject admin.QuotaSubject, limits admin.QuotaLimits, err error) {
	if a.State.FeatureLevel() < state.LevelCatalog { // an older leader would not enforce the quotas
		return subject, nil, rpc.Refuse(rpc.ErrUnavailable, "quotas need release 0.5 on all members of the broker group: upgrade the others first")
	}
	var h admin.QuotaHeader
	if err = h.Decode(r.Ext); err == nil && (h.Subject != "" || r.Code != admin.CodeListQuotas) {
		subject, err = admin.ParseQuotaSubject(h.Subject)
	}
	if err != nil {
		return subject, nil, rpc.Refuse(rpc.ErrBadParameter, "%s", rpc.Truncate(err.Error()))
	}
	return subject, h.Limits, nil
}

func (a *quotaAdmin) setQuota(r *rpc.Request) error {
	subject, change, err := a.decodeQuota(r)
	if err != nil {
		return err
	}
	if err := change.Check(subject); err != nil {
		return rpc.Refuse(rpc.ErrBadParameter, "quota of %s: %s", subject, err)
	}
	records, name := a.State.Access(), quota.RecordName(subject)
	return a.propose(r, records.Version, map[string]string{name: quota.Merge(records.Texts[name], change)})
}

func (a *quotaAdmin) deleteQuota(r *rpc.Request) error {
	subject, _, err := a.decodeQuota(r)
	if err != nil {
		return err
	}
	return a.propose(r, a.State.Access().Version, map[string]string{quota.RecordName(subject): ""})
}

func (a *quotaAdmin) listQuotas(r *rpc.Request) error {
	only, _, err := a.decodeQuota(r)
	if err != nil {
		return err
	}
	records := a.State.Access()
	found := map[admin.QuotaSubject]admin.QuotaLimits{only: quota.Decode(records.Texts[quota.RecordName(only)])}
	if only.Name == "" {
		found = quota.DecodeAll(records)
	}
	list := make([]admin.Quota, 0, len(found))
	for subject, limits := range found {
		list = append(list, admin.Quota{
			Subject:       subject.String(),
			Limits:        limits,
			SubjectExists: a.subjectExists(records, subject),
		})
	}
	slices.SortFunc(list, func(a, b admin.Quota) int { return strings.Compare(a.Subject, b.Subject) })
	body, err := json.Marshal(list)
	if err == nil {
		r.Succeed(nil, body)
	}
	return err
}

func (a *quotaAdmin) subjectExists(records *state.Access, subject admin.QuotaSubject) bool {
	switch subject.Kind {
	case admin.QuotaUser:
		return records.Texts[users.UserPrefix+subject.Name] != ""
	case admin.QuotaTopic:
		return a.State.Topic(subject.Name) != nil
	}
	return a.State.Group(subject.Name) != nil
}
