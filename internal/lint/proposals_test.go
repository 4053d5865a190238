package lint

import (
	"go/ast"
	"go/types"
	"regexp"
	"strings"
	"testing"
)

// uncharged lists the packages and functions in broker/internal that may propose without an rpc.Payer, and why.
var uncharged = map[string]string{
	"rpc":    "implements the Payer",
	"ingest": "implements the Writer",

	"archive":                 "leader task",
	"broadcast.propose":       "leader task",
	"catalogserver":           "leader task",
	"compaction":              "leader task",
	"events":                  "leader task",
	"retention":               "leader task",
	"lightqueue.Lead":         "leader task",
	"lite.endSubscriptions":   "leader task",
	"pop.expire":              "leader task",
	"schedule.moveBatch":      "leader task",
	"txn.prepareCheck":        "leader task",
	"txn.sendChecks":          "leader task",
	"offsets.keepClockLocked": "one entry in 10 s for all users",
	"offsets.proposeAsLeader": "once in a term, or for a subscription whose heartbeat was charged",
	"rebalance.releaseLocked": "at most once for each lock request",
	"topics.Create":           "at most once for each consumer group",

	"catalog":             "Catalog.Submit has charged it",
	"admin":               "Catalog.Submit has charged it",
	"offsets.DeleteGroup": "Catalog.Submit has charged it",
	"legacy":              "Catalog.Submit has charged it",
	"offsets.flushLocked": "Committer.flush has charged it",
	"produce.serve":       "Limiter.AdmitSend has charged it",
	"produce.store":       "Limiter.AdmitSend has charged it",
	"schedule.advance":    "the send has paid in advance",
	"schedule.release":    "the send has paid in advance",
	"txn.discard":         "the send has paid in advance",
	"txn.proposeEnd":      "the send has paid in advance",
}

var (
	proposes = regexp.MustCompile(`\.Propose(Func|Reserved|Essential)?$|[wW]riter\.Put$|\.PutCopies$|\.EndAndWait$`)
	charges  = regexp.MustCompile(`\b(payer|ChargedTo|ChargedToUser)\b`)
)

// A handler that proposes past its Payer would let a tenant grow the log beyond its quota.
func TestProposalsAreCharged(t *testing.T) {
	for _, s := range sources(t) {
		pkg, inBroker := strings.CutPrefix(s.pkg, "broker/internal/")
		if s.test || !inBroker || uncharged[pkg] != "" {
			continue
		}
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && uncharged[pkg+"."+f.Name.Name] == "" && proposesUncharged(f) {
				t.Errorf("%s: %s proposes without charging a user; use rpc.Replicated.ChargedTo, or add it to uncharged", s.path, f.Name.Name)
			}
		}
	}
}

func proposesUncharged(f *ast.FuncDecl) (found bool) {
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			found = found || (strings.HasSuffix(name, ".End") && len(n.Args) == 2) // ingest.Pending.End
			return !strings.HasSuffix(name, ".Pay")
		case *ast.SelectorExpr:
			name := types.ExprString(n)
			found = found || (proposes.MatchString(name) && !charges.MatchString(name))
		}
		return true
	})
	return found
}
