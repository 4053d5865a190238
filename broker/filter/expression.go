package filter

import (
	"fmt"
	"iter"
)

// LengthMax is the longest expression, in bytes.
const LengthMax = 64 << 10

// Expression is a compiled condition.
type Expression struct {
	root  node
	names map[string]int // the properties that it asks for, with their places in what nodes are given
}

// Error is a mistake in an expression.
type Error struct {
	Position int // the position of the character where the mistake is, the first is 1
	Problem  string
}

func (e *Error) Error() string {
	return fmt.Sprintf("the filter expression is wrong at character %d: %s", e.Position, e.Problem)
}

// Compile reads an expression. Errors are *Error.
func Compile(text string) (*Expression, error) {
	if len(text) > LengthMax {
		return nil, &Error{1, fmt.Sprintf("it has %d bytes, and at most %d are read", len(text), LengthMax)}
	}
	tokens, err := scan(text)
	if err != nil {
		return nil, err
	}
	p := parser{source: text, tokens: tokens, names: map[string]int{}}
	root, err := p.parse()
	if err != nil {
		return nil, err
	}
	return &Expression{root: root, names: p.names}, nil
}

// property is the value of a message property in an expression.
type property struct {
	text  string
	there bool
}

// Matches reports whether the expression is true for a message with these properties, by name and value. Of equal names
// the last counts.
func (e *Expression) Matches(properties iter.Seq2[string, string]) bool {
	asked := make([]property, len(e.names))
	for name, text := range properties {
		if at, ok := e.names[name]; ok {
			asked[at] = property{text, true}
		}
	}
	v := e.root.value(asked)
	return v.kind == boolean && v.truth
}
