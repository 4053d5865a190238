package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/shell"
)

// accessRules names the stored rules that no request can match. Releases before 0.9 accepted them.
func accessRules(ctx context.Context, r *report, found *console.Nodes) {
	var users []broker.User
	for _, group := range found.Groups() {
		users = append(users, askUsers(ctx, found, group)...)
	}
	judgeRules(r, users)
}

// askUsers asks the members of a broker group until one answers. If none does, accessControl has said why.
func askUsers(ctx context.Context, found *console.Nodes, group string) []broker.User {
	ctx, cancel := command.WithTimeout(ctx, askTimeout)
	defer cancel()
	for i := range found.Members {
		if m := &found.Members[i]; m.Group == group {
			if told, err := found.Client(m.Admin).Access(ctx, group); err == nil {
				return told.Users
			}
		}
	}
	return nil
}

// judgeRules reports each useless rule once, although every broker group has a copy of it.
func judgeRules(r *report, users []broker.User) {
	var reported [][2]string
	for _, u := range users {
		for _, rule := range u.Rules {
			err := access.CheckRule(rule.Resource, rule.Deny, rule.From)
			if err == nil || slices.Contains(reported, [2]string{u.Name, rule.Resource}) {
				continue
			}
			reported = append(reported, [2]string{u.Name, rule.Resource})
			verb := "allow"
			if rule.Deny {
				verb = "deny"
			}
			r.warn(checkSecurity, "user "+u.Name, fmt.Sprintf("a rule does not %s what it says: %v", verb, err),
				fmt.Sprintf("remove it with raftmq acl delete %s %s, and write it again with raftmq acl %s", shell.Quote(u.Name), shell.Quote(rule.Resource), verb))
		}
	}
}
