package doctor

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/shell"
)

// accessRules names the stored rules that no request can match, which earlier releases accepted, and those that have
// begun to match.
func accessRules(ctx context.Context, r *report, found *console.Nodes) {
	var all console.Access
	for _, group := range found.Groups() {
		told := askUsers(ctx, found, group)
		all.Users = append(all.Users, told.Users...)
		all.Cluster = cmp.Or(all.Cluster, told.Cluster)
	}
	judgeRules(r, all.Users, all.Cluster)
}

// askUsers asks the members of a broker group until one answers. If none does, accessControl has said why.
func askUsers(ctx context.Context, found *console.Nodes, group string) console.Access {
	ctx, cancel := command.WithTimeout(ctx, askTimeout)
	defer cancel()
	for i := range found.Members {
		if m := &found.Members[i]; m.Group == group {
			if told, err := found.Client(m.Admin).Access(ctx, group); err == nil {
				return told
			}
		}
	}
	return console.Access{}
}

// judgeRules reports each rule once, although every broker group has a copy of it. cluster is empty if the members run
// a release before 0.13, in which no rule with a cluster's name matches.
func judgeRules(r *report, users []broker.User, cluster string) {
	judged := map[[2]string]bool{}
	for _, u := range users {
		for _, rule := range u.Rules {
			if key := [2]string{u.Name, rule.Resource}; !judged[key] {
				judged[key] = judgeRule(r, u.Name, rule, cluster)
			}
		}
	}
}

func judgeRule(r *report, user string, rule broker.Rule, cluster string) (isReported bool) {
	verb := "allow"
	if rule.Deny {
		verb = "deny"
	}
	remove := fmt.Sprintf("raftmq acl delete %s %s", shell.Quote(user), shell.Quote(rule.Resource))
	pattern, _ := access.ParsePattern(rule.Resource) // CheckRule reports that error
	namesCluster := pattern.Kind == access.Cluster && pattern.Name != ""

	err := access.CheckRule(rule.Resource, rule.Deny, rule.From)
	if err == nil && cluster != "" {
		err = pattern.CheckCluster(cluster)
	}
	switch {
	case err != nil:
		r.warn(checkSecurity, "user "+user, fmt.Sprintf("a rule does not %s what it says: %v", verb, err),
			fmt.Sprintf("remove it with %s, and write it again with raftmq acl %s", remove, verb))
	case namesCluster && cluster == "":
		r.warn(checkSecurity, "user "+user, fmt.Sprintf("the rule for %s has no effect yet; from release 0.13 on it will %s %s, if that is this cluster",
			rule.Resource, verb, strings.Join(rule.Actions, ",")), "unless that is meant, run "+remove)
	case namesCluster:
		r.ok(checkSecurity, "user "+user, "the rule for %s does %s %s on this cluster; before release 0.13 it had no effect",
			rule.Resource, verb, strings.Join(rule.Actions, ","))
	}
	return err != nil || namesCluster
}
