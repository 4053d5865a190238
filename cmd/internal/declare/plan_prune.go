package declare

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// toPrune returns those of the existing names that are to be deleted. listed says whether the file has their kind at
// all, and prefix makes a subject of a name. The user who runs the command is never deleted.
func (p *plan) toPrune(kind string, listed bool, prefix string, existing []string) []string {
	extra := slices.DeleteFunc(existing, func(name string) bool {
		_, declared := p.declared[prefix+name]
		return declared || !listed || kind == kindUser && name == p.self
	})
	if !p.prune && len(extra) > 0 {
		p.undeclared[kind] += len(extra)
		return nil
	}
	return extra
}

// pruneRules deletes the rules that deny last, so that the user gains no permission in between.
func (p *plan) pruneRules(u user) {
	wanted, present, extra := effects(u.Rules), map[string]string{}, map[string]rule{}
	for _, old := range p.users[u.Name] {
		described := effects(old.Rules)
		for _, r := range old.Rules {
			if slot := r.slot(); wanted[slot] == "" {
				extra[slot], present[slot] = r, described[slot]
			}
		}
	}
	slots := p.toPrune(kindRule, true, "Rule:", sortedKeys(extra))
	if len(slots) > 0 && u.Name == p.self && !u.Super {
		p.refuse(admin.UserSubject+u.Name, "name", "the user who runs this command cannot lose rules; run it as another user")
	}
	for _, denies := range []bool{false, true} {
		for _, slot := range slots {
			if r := extra[slot]; strings.Contains(present[slot], "deny") == denies {
				header := &protocol.ACLHeader{Subject: admin.UserSubject + u.Name, PolicyType: r.policyType(), Resource: r.Resource}
				p.addEverywhere(deleteAccess, admin.Request(protocol.CodeAuthDeleteACL, header, nil),
					&change{Action: actionDelete, Kind: kindRule, Name: u.Name + " " + slot, Details: []string{present[slot]}})
			}
		}
	}
}

func (p *plan) checkDeletions(ctx context.Context, prefix string, names []string) error {
	_, err := check(ctx, p, names, func(_ string, some []string) (c admin.ChangeCheck) {
		for _, name := range some {
			c.Deletions = append(c.Deletions, prefix+name)
		}
		return c
	})
	return err
}

func (p *plan) pruneGroups(ctx context.Context) error {
	names := p.toPrune(kindGroup, p.file.Groups != nil, "Group:", sortedKeys(p.groups))
	if err := p.checkDeletions(ctx, "Group:", names); err != nil || len(p.problems) > 0 {
		return err
	}
	return forEach(names, atOnce, func(name string) error {
		p.addEverywhere(deleteGroups, admin.DeleteGroup(name, admin.Keep{}),
			&change{Action: actionDelete, Kind: kindGroup, Name: name, Details: []string{"with its offsets, retries and dead letters"}})
		return p.insist(ctx, func(ctx context.Context) error {
			connected, err := p.Client.Admin().Consumers(ctx, name)
			if connected != nil && len(connected.ConnectionSet) > 0 {
				p.refuse("Group:"+name, "", "--prune would delete it, but it has connected clients; stop them, or add it to the file")
			}
			return err
		})
	})
}

func (p *plan) pruneTopics(ctx context.Context) error {
	names := p.toPrune(kindTopic, p.file.Topics != nil, "Topic:", sortedKeys(p.topics))
	if err := p.checkDeletions(ctx, "Topic:", names); err != nil || len(p.problems) > 0 {
		return err
	}
	return forEach(names, atOnce, func(name string) error {
		c := &change{Action: actionDelete, Kind: kindTopic, Name: name}
		p.add(deleteTopics, func(ctx context.Context) error {
			return p.insist(ctx, func(ctx context.Context) error { return admin.RemoveTopic(ctx, p.Client, p.Name, name) })
		}, c)
		var lost loss.Report
		err := p.each(ctx, func(ctx context.Context, leader admin.Leader) error {
			part, err := admin.CheckLoss(ctx, leader, loss.Query{Scope: loss.All, Topic: name})
			if lost.Add(part); errors.Is(err, admin.ErrNoLossCheck) || client.IsUnauthorized(err) {
				c.note("with its messages")
				return nil
			}
			return err
		})
		if c.Details == nil {
			c.note("with %s", lost.Summary())
		}
		return err
	})
}
