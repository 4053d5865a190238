package filter

import (
	"fmt"
	"strings"
)

// condition returns n where something true or false is wanted. A property becomes a cast.
func (p *parser) condition(n node, first token) (node, error) {
	switch n := n.(type) {
	case *reference:
		return &cast{n}, nil
	case *negation:
		return nil, p.mistake(first, "this is neither true nor false")
	case *literal:
		if n.kind == words || n.kind == numeric {
			return nil, p.mistake(first, "this is neither true nor false")
		}
	}
	return n, nil
}

// orderable refuses what is neither smaller nor greater than anything.
func (p *parser) orderable(n node, first token) error {
	switch n := n.(type) {
	case *reference, *negation:
		return nil
	case *literal:
		if n.kind == numeric {
			return nil
		}
	}
	return p.mistake(first, "only numbers and properties are smaller or greater than something")
}

// notNull refuses NULL beside = and <>.
func (p *parser) notNull(n node, first token) error {
	if l, ok := n.(*literal); ok && l.kind == unknown {
		return p.mistake(first, "nothing equals NULL, write IS NULL or IS NOT NULL")
	}
	return nil
}

func (p *parser) peek() token { return p.tokens[0] }

// take returns the next token. The last one, the end, stays.
func (p *parser) take() token {
	t := p.tokens[0]
	if t.kind != end {
		p.tokens = p.tokens[1:]
	}
	return t
}

// accept takes the next token if it is one of these symbols and keywords.
func (p *parser) accept(words ...string) (token, bool) {
	for _, word := range words {
		if p.peek().is(word) {
			return p.take(), true
		}
	}
	return p.peek(), false
}

func (t token) is(word string) bool { return (t.kind == symbol || t.kind == keyword) && t.word == word }

func (p *parser) expect(word string) error {
	if _, ok := p.accept(word); !ok {
		return p.unexpected(word)
	}
	return nil
}

func (p *parser) expectText() (string, error) {
	if p.peek().kind != text {
		return "", p.unexpected("a text in single quotes")
	}
	return p.take().word, nil
}

// unexpected is the mistake that something else is wanted where the next token stands.
func (p *parser) unexpected(want string) error {
	t := p.peek()
	got := fmt.Sprintf("%q", clip(t.word))
	switch {
	case t.kind == end:
		got = "the end"
	case t.kind == text:
		got = "the text " + got
	case t.kind == name && strings.EqualFold(t.word, "LIKE"):
		want += "; instead of LIKE there are CONTAINS, STARTSWITH and ENDSWITH"
	}
	return p.mistake(t, fmt.Sprintf("%s stands here instead of %s", got, want))
}

func (p *parser) mistake(t token, problem string) error { return mistake(p.source, t.at, problem) }

// clip shortens what a user wrote.
func clip(s string) string {
	const most = 40
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}
