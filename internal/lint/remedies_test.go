package lint

import (
	"go/ast"
	"regexp"
	"testing"
)

var lossyAdvice = regexp.MustCompile(`raftmq (tier (take-over|skip|off)|raft recover|cluster retire-group.*--force)|` +
	`(add|with) (--take-over|--discard-history|--ignore-space|raftmq topic trim)`)

// Advice that loses messages comes from package remedy, which states the loss. Help texts may name any command.
func TestLossyRemediesAreDeclaredOnce(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || within(s.pkg, "internal/remedy", "test") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.KeyValueExpr:
				key, ok := n.Key.(*ast.Ident)
				return !ok || (key.Name != "Long" && key.Name != "Example")
			case *ast.BasicLit:
				if advice := lossyAdvice.FindString(n.Value); advice != "" {
					t.Errorf("%s: take %q from package remedy", s.fset.Position(n.Pos()), advice)
				}
			}
			return true
		})
	}
}
