package quota

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// clusterQuota is a quota with the broker groups in which it has these limits.
type clusterQuota struct {
	admin.Quota  // SubjectExists is true if any broker group has the subject
	brokerGroups []string
	everywhere   bool
}

// readQuotas returns the quotas of all broker groups, sorted by subject. A quota that differs between them appears more than once. If subject is not empty, only
// its quota is returned, which may have no limits.
func readQuotas(ctx context.Context, c *client.Client, subject string) ([]clusterQuota, error) {
	leaders, err := admin.Registered(ctx, c, "")
	if err != nil {
		return nil, err
	}
	bySubject := map[string][]clusterQuota{}
	err = leaders.Each(ctx, func(ctx context.Context, leader admin.Leader) error {
		quotas, err := admin.ListQuotas(ctx, leader, subject)
		if client.IsCode(err, protocol.RequestCodeNotSupported) {
			return fmt.Errorf("quotas need raftmq 0.5 on all members: %w", err)
		}
		for _, q := range quotas {
			bySubject[q.Subject] = addBrokerGroup(bySubject[q.Subject], q, leader.Name)
		}
		return err
	}).Err()
	var all []clusterQuota
	for _, name := range slices.Sorted(maps.Keys(bySubject)) {
		variants := bySubject[name]
		exists := slices.ContainsFunc(variants, func(q clusterQuota) bool { return q.SubjectExists })
		for _, q := range variants {
			q.SubjectExists, q.everywhere = exists, len(q.brokerGroups) == len(leaders.All)
			all = append(all, q)
		}
	}
	return all, err
}

// addBrokerGroup adds the quota that one broker group has to the variants of that quota.
func addBrokerGroup(variants []clusterQuota, q admin.Quota, brokerGroup string) []clusterQuota {
	at := slices.IndexFunc(variants, func(v clusterQuota) bool { return maps.Equal(v.Limits, q.Limits) })
	if at < 0 {
		return append(variants, clusterQuota{Quota: q, brokerGroups: []string{brokerGroup}})
	}
	variants[at].SubjectExists = cmp.Or(variants[at].SubjectExists, q.SubjectExists)
	variants[at].brokerGroups = append(variants[at].brokerGroups, brokerGroup)
	return variants
}

// note says what is unusual about q.
func (q *clusterQuota) note() string {
	var notes []string
	if !q.everywhere {
		notes = append(notes, "only in "+strings.Join(q.brokerGroups, ", "))
	}
	if !q.SubjectExists {
		notes = append(notes, "the subject does not exist")
	}
	return strings.Join(notes, "; ")
}
