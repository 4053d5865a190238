package config

import (
	"fmt"
	"regexp"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// operatorsMax bounds the operators of an HCL file. A chain of them nests as brackets do, and files need none but the
// sign of a number.
const operatorsMax = 1000

// hugeNumber matches the numbers whose digits would take long to read or to print.
var hugeNumber = regexp.MustCompile(`^.{100}|[eE][-+]?\d{4}`)

// checkNesting refuses what would make HCL's parser and evaluator recurse too deeply. Its lexer does not recurse.
func checkNesting(name string, src []byte) *Problem {
	tokens, _ := hclsyntax.LexConfig(src, name, hcl.InitialPos) // the parser reports the same errors
	var open []hclsyntax.TokenType                              // the tokens that will close the open brackets
	operators, previous := 0, hclsyntax.TokenNil
	for i, t := range tokens {
		if t.Type == hclsyntax.TokenNewline || t.Type == hclsyntax.TokenComment {
			continue
		}
		if closer, opens := closers[t.Type]; opens {
			open = append(open, closer)
		} else if len(open) > 0 && open[len(open)-1] == t.Type {
			open = open[:len(open)-1]
		}

		isSign := t.Type == hclsyntax.TokenMinus && beginsValue[previous] && tokens[i+1].Type == hclsyntax.TokenNumberLit // the last is TokenEOF
		isIndex := t.Type == hclsyntax.TokenOBrack && !beginsValue[previous]
		if (isOperator[t.Type] && !isSign) || isIndex {
			operators++
		}
		previous = t.Type

		var message string
		switch {
		case len(open) > depthMax:
			message = tooDeep
		case operators > operatorsMax:
			message = fmt.Sprintf("the file has more than %d operators; are the quotes around its strings missing?", operatorsMax)
		case t.Type == hclsyntax.TokenNumberLit && hugeNumber.Match(t.Bytes):
			message = "the number is out of range"
		default:
			continue
		}
		at := hclSpan(t.Range)
		return &Problem{Message: message, Line: at.line, Column: at.column, Width: at.width}
	}
	return nil
}

var closers = map[hclsyntax.TokenType]hclsyntax.TokenType{
	hclsyntax.TokenOBrace: hclsyntax.TokenCBrace, hclsyntax.TokenOBrack: hclsyntax.TokenCBrack, hclsyntax.TokenOParen: hclsyntax.TokenCParen,
	hclsyntax.TokenTemplateInterp: hclsyntax.TokenTemplateSeqEnd, hclsyntax.TokenTemplateControl: hclsyntax.TokenTemplateSeqEnd,
}

// beginsValue has the tokens after which a value begins.
var beginsValue = map[hclsyntax.TokenType]bool{
	hclsyntax.TokenEqual: true, hclsyntax.TokenColon: true, hclsyntax.TokenComma: true, hclsyntax.TokenOBrack: true,
}

var isOperator = map[hclsyntax.TokenType]bool{
	hclsyntax.TokenPlus: true, hclsyntax.TokenMinus: true, hclsyntax.TokenStar: true, hclsyntax.TokenSlash: true, hclsyntax.TokenPercent: true,
	hclsyntax.TokenBang: true, hclsyntax.TokenAnd: true, hclsyntax.TokenOr: true, hclsyntax.TokenQuestion: true, hclsyntax.TokenDot: true,
	hclsyntax.TokenEqualOp: true, hclsyntax.TokenNotEqual: true, hclsyntax.TokenLessThan: true, hclsyntax.TokenLessThanEq: true,
	hclsyntax.TokenGreaterThan: true, hclsyntax.TokenGreaterThanEq: true, hclsyntax.TokenTemplateControl: true,
}

// metered is a part of a for expression or of a template, whose values count towards the limits of the file. Beyond
// those it is unknown, which ends the evaluation without further work.
type metered struct {
	hclsyntax.Expression
	total *expansion
}

func (m metered) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if !m.total.add(m.Range().End.Byte - m.Range().Start.Byte) {
		return cty.DynamicVal, nil
	}
	v, diags := m.Expression.Value(ctx)
	m.total.values += 100 * len(diags) // an error takes far more memory than a value
	m.count(v)
	if m.total.exceeded() {
		return cty.DynamicVal, nil
	}
	return v, diags
}

func (m metered) count(v cty.Value) {
	switch {
	case !v.IsKnown() || v.IsNull():
	case v.Type() == cty.String:
		m.total.bytes += len(v.AsString())
	case v.CanIterateElements():
		for it := v.ElementIterator(); it.Next() && m.total.add(0); {
			_, item := it.Element()
			m.count(item)
		}
	}
}

// meter makes the parts of e that can be evaluated more than once count towards total.
func meter(e hclsyntax.Expression, total *expansion) {
	var parts []*hclsyntax.Expression
	repeats := false
	_ = hclsyntax.VisitAll(e, func(n hclsyntax.Node) hcl.Diagnostics {
		switch n := n.(type) {
		case *hclsyntax.ForExpr:
			parts, repeats = append(parts, &n.CollExpr, &n.KeyExpr, &n.ValExpr, &n.CondExpr), true
		case *hclsyntax.SplatExpr:
			parts, repeats = append(parts, &n.Each), true
		case *hclsyntax.TemplateExpr:
			for i, part := range n.Parts {
				if _, isLiteral := part.(*hclsyntax.LiteralValueExpr); !isLiteral {
					parts = append(parts, &n.Parts[i])
				}
			}
		}
		return nil
	})
	for _, part := range parts {
		if repeats && *part != nil {
			*part = metered{*part, total}
		}
	}
}
