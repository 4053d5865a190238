package selector

import (
	"slices"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/raftmq/raftmq/broker/filter"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/remoting/message"
)

// Selector selects the messages of a subscription, by tag or by SQL92 expression. Not all clients filter again, so a
// message that does not match must not be delivered. A Selector is immutable and safe for concurrent use. The zero
// value matches nothing.
type Selector struct {
	tagFilter
	Expression *filter.Expression // nil for a subscription by tag
}

// ExpressionTag and expressionSQL are the values of the expressionType field. An empty value means TAG.
const (
	ExpressionTag = "TAG"
	expressionSQL = "SQL92"
)

// IsTagExpression reports whether expressionType is empty or TAG, ignoring case.
func IsTagExpression(expressionType string) bool {
	return expressionType == "" || strings.EqualFold(expressionType, ExpressionTag)
}

// Parse returns the selector for a subscription expression. An unknown type or an invalid SQL92 expression is an
// rpc.ErrFilter.
func Parse(expressionType, expression string) (Selector, error) {
	switch {
	case IsTagExpression(expressionType):
		return Selector{tagFilter: parseTags(expression)}, nil
	case !strings.EqualFold(expressionType, expressionSQL):
		return Selector{}, rpc.Refuse(rpc.ErrFilter, "the expression type %q is neither %s nor %s", rpc.Truncate(expressionType), ExpressionTag, expressionSQL)
	}
	e, err := compileCached(expression)
	if err != nil {
		return Selector{}, rpc.Refuse(rpc.ErrFilter, "%s", err)
	}
	return Selector{tagFilter: tagFilter{all: true}, Expression: e}, nil
}

// expressionCache holds the most recently used SQL92 expressions, including those that failed to compile. Some clients
// send their expression with every pull, and all consumers of a consumer group use the same one.
var expressionCache, _ = lru.New[string, compileResult](128)

type compileResult struct {
	expression *filter.Expression
	err        error
}

func compileCached(text string) (*filter.Expression, error) {
	if len(text) > filter.LengthMax { // fails at once and is not cached: a heartbeat may carry megabytes of expressions
		return filter.Compile(text)
	}
	if c, ok := expressionCache.Get(text); ok {
		return c.expression, c.err
	}
	e, err := filter.Compile(text)
	expressionCache.Add(strings.Clone(text), compileResult{e, err})
	return e, err
}

// StoredFilter returns a function that reports whether a message in its stored format matches, or nil if all messages
// match.
func (s *Selector) StoredFilter() func(stored []byte) bool {
	if s.all && s.Expression == nil {
		return nil
	}
	return func(stored []byte) bool { return s.Selects(message.StoredProperties(stored)) }
}

// Selects reports whether a message with these encoded properties matches.
func (s *Selector) Selects(properties string) bool {
	if s.Expression == nil {
		return s.matches(properties)
	}
	return s.Expression.Matches(message.Properties(properties))
}

// All selects every message.
var All = Selector{tagFilter: tagFilter{all: true}}

// AttributeFilters is the attribute that a heartbeat sets on a consumer group whose consumers filter by SQL92
// expression.
const AttributeFilters = "raftmq.filters"

// UsesExpressions reports whether AttributeFilters is set on g.
func UsesExpressions(g *state.Group) bool { return g.Attributes[AttributeFilters] != "" }

// Canonical returns one spelling for all expressions that differ only in outer spaces or in the order of their tags.
func Canonical(expressionType, expression string) instances.Filter {
	if !IsTagExpression(expressionType) {
		return instances.Filter{Type: expressionSQL, Expression: strings.Clone(strings.TrimSpace(expression))}
	}
	f := parseTags(expression)
	if f.all {
		return instances.Filter{Type: ExpressionTag, Expression: "*"}
	}
	text := strings.Join(slices.Compact(f.tags), " || ")
	if text == "" || text == "*" { // these would match everything
		text += "||"
	}
	return instances.Filter{Type: ExpressionTag, Expression: text}
}
