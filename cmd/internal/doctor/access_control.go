package doctor

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
)

// groupAccess says which access checks a broker group has enabled.
type groupAccess struct {
	name                          string
	users                         int
	authentication, authorization bool
	err                           error // no member told
}

// accessControl reports for each running broker group whether it authenticates and authorizes requests. These are
// replicated settings, not keys of the file.
func accessControl(ctx context.Context, r *report, found *console.Nodes) {
	var all []groupAccess
	for _, group := range found.Groups() {
		all = append(all, askAccess(ctx, found, group))
	}
	judgeAccess(r, all)
	accessRules(ctx, r, found)
}

// askAccess asks the members of a group until one answers.
func askAccess(ctx context.Context, found *console.Nodes, group string) groupAccess {
	ctx, cancel := command.WithTimeout(ctx, askTimeout)
	defer cancel()
	access := groupAccess{name: group}
	for i := range found.Members {
		if m := &found.Members[i]; m.Group == group {
			told, err := found.Client(m.Admin).Refusals(ctx, group)
			access.err = err
			if err == nil {
				access.users = told.Users
				access.authentication = told.Who
				access.authorization = told.May
				break
			}
		}
	}
	return access
}

func judgeAccess(r *report, all []groupAccess) {
	const switchOn = "raftmq acl check, then raftmq acl on --access-key USER --secret-key-file FILE"
	if len(all) == 0 {
		r.warn(checkSecurity, "the cluster", "authentication was not checked, because no member runs; it is off in a new cluster without admin.user",
			"run raftmq doctor again after the start")
	}

	var closed, open []string
	for _, g := range all {
		switch {
		case g.err != nil:
			r.warn(checkSecurity, g.name, "authentication was not checked: "+g.err.Error(),
				"give the admin token with -c FILE or --token-file, or a super user with --access-key")
			continue
		case g.authorization:
			r.ok(checkSecurity, g.name, "authentication and authorization are on")
			closed = append(closed, g.name)
			continue
		case g.authentication:
			r.warn(checkSecurity, g.name, "authorization is off: every user can send to and consume from every topic",
				"give users their rules with raftmq acl allow; "+switchOn)
		default:
			advice := switchOn
			if g.users == 0 {
				advice = "raftmq user create admin --super, create the other users and their rules; " + switchOn
			}
			r.warn(checkSecurity, g.name, "authentication is off: anybody who reaches a client or gRPC port can send to and consume from every topic", advice)
		}
		open = append(open, g.name)
	}

	if len(closed) > 0 && len(open) > 0 {
		r.warn(checkSecurity, "the cluster", fmt.Sprintf("broker groups disagree: rules are enforced in %s but not in %s, so a topic that spans them is open", strings.Join(closed, ", "), strings.Join(open, ", ")),
			"create the same users and rules in all broker groups, then run raftmq acl on again")
	}
}
