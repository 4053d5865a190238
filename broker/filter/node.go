package filter

import "strings"

// node is a part of an expression. Its value may depend on the properties that the expression asks for.
type node interface{ value(asked []property) value }

// literal is a text, a number, TRUE, FALSE or NULL.
type literal value

func (n *literal) value([]property) value { return value(*n) }

// reference is the name of a property.
type reference struct{ place int }

func (n *reference) value(asked []property) value {
	p := &asked[n.place]
	if !p.there {
		return value{}
	}
	return value{kind: words, text: p.text}
}

// negation is - before anything but a number: a property has no sign to change, since it is a text.
type negation struct{}

func (*negation) value([]property) value { return value{} }

// cast is a property where a condition is wanted. It is a text and so never true.
type cast struct{ of node }

func (n *cast) value(asked []property) value {
	if n.of.value(asked).kind == unknown {
		return value{}
	}
	return truth(false)
}

type not struct{ of node }

func (n *not) value(asked []property) value {
	v := n.of.value(asked)
	if v.kind == boolean {
		v.truth = !v.truth
	}
	return v
}

// all is a chain of AND, or of OR if either holds. One part that decides is enough.
type all struct {
	of     []node
	either bool
}

func (n *all) value(asked []property) value {
	result := truth(!n.either)
	for _, part := range n.of {
		switch v := part.value(asked); {
		case v.kind == unknown:
			result = value{}
		case v.truth == n.either:
			return v
		}
	}
	return result
}

type equality struct{ left, right node }

func (n *equality) value(asked []property) value {
	return equal(n.left.value(asked), n.right.value(asked))
}

// inequality is <, <=, > or >=: holds says of the order of both sides whether it is true.
type inequality struct {
	left, right node
	holds       func(order int) bool
}

func (n *inequality) value(asked []property) value {
	l, r := n.left.value(asked), n.right.value(asked)
	if c, ok := order(&l, &r); ok {
		return truth(n.holds(c))
	}
	return value{}
}

type isNull struct{ of node }

func (n *isNull) value(asked []property) value { return truth(n.of.value(asked).kind == unknown) }

type in struct {
	of    node
	texts map[string]bool
}

func (n *in) value(asked []property) value {
	v := n.of.value(asked)
	if v.kind == unknown {
		return v
	}
	return truth(n.texts[v.text])
}

// find is CONTAINS, STARTSWITH or ENDSWITH, and with NOT its opposite. What has no text, or looks for none, is false
// either way.
type find struct {
	of    node
	text  string
	found func(s, part string) bool
	not   bool
}

var finders = map[string]func(s, part string) bool{"CONTAINS": strings.Contains, "STARTSWITH": strings.HasPrefix, "ENDSWITH": strings.HasSuffix}

func (n *find) value(asked []property) value {
	v := n.of.value(asked)
	return truth(v.kind == words && n.text != "" && n.found(v.text, n.text) != n.not)
}
