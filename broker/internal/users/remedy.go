package users

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/internal/cidr"
	"github.com/raftmq/raftmq/internal/shell"
)

// narrowestFirst orders the actions of which any one would allow a request.
var narrowestFirst = []access.Action{access.List, access.Get, access.Pub, access.Sub, access.Create, access.Update, access.Delete}

// remedy returns the end of a refusal: the missing action, and the command that grants it. Since that command replaces
// the user's rule for the resource, it repeats what that rule allows, and from where.
func (u *Account) remedy(from netip.Addr, on access.Resource, actions access.Action) string {
	missing := access.Get
	if i := slices.IndexFunc(narrowestFirst, func(a access.Action) bool { return actions&a != 0 }); i >= 0 {
		missing = narrowestFirst[i]
	}
	pattern, err := access.ParsePattern(on.String())
	if err != nil || (on.Kind != access.Cluster && !resourceName.MatchString(on.Name)) { // the client chose the name
		return fmt.Sprintf("; the request needs %s", missing)
	}
	granted := missing
	replaces := ""
	sources := ""
	if i := slices.IndexFunc(u.Rules.Custom, func(r access.Rule) bool { return r.Pattern == pattern }); i >= 0 {
		if old := &u.Rules.Custom[i]; old.Deny {
			replaces = " in place of the Deny rule"
		} else {
			granted, sources = granted|old.Actions, sourcesFlag(old.Sources, from.Unmap())
		}
	}
	return fmt.Sprintf("; to grant %s%s, run: raftmq acl allow %s %s %s%s",
		missing, replaces, shell.Quote(u.Name), strings.ToLower(granted.String()), shell.Quote(on.String()), sources)
}

// sourcesFlag returns the flag that limits a rule to sources and client, or "" if sources is no limit.
func sourcesFlag(sources []netip.Prefix, client netip.Addr) string {
	if len(sources) == 0 {
		return ""
	}
	var all []string
	for _, s := range sources {
		all = append(all, cidr.Format(s))
	}
	if !slices.ContainsFunc(sources, func(s netip.Prefix) bool { return s.Contains(client) }) {
		all = append(all, client.String())
	}
	return " --from " + strings.Join(all, ",")
}

var resourceName = regexp.MustCompile(`^[\w%|$.-]+$`)
