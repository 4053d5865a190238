package filter

import "fmt"

// depthMax limits the nesting of parentheses and signs, and the length of a chain of comparisons without AND or OR.
const depthMax = 200

// parser makes a tree of tokens. Each method reads one level of the grammar, from what binds least to what binds most:
//
//	or          and { OR and }
//	and         equality { AND equality }
//	equality    comparison { ( = | <> ) comparison | IS [ NOT ] NULL }
//	comparison  unary { ( < | <= | > | >= ) unary | [ NOT ] ( BETWEEN unary AND unary | IN ( texts ) | CONTAINS text | STARTSWITH text | ENDSWITH text ) }
//	unary       ( + | - | NOT ) unary | ( or ) | property | text | number | TRUE | FALSE | NULL
type parser struct {
	source  string
	tokens  []token
	names   map[string]int
	depth   int
	chained int // comparisons of comparisons, in the whole expression
}

func (p *parser) parse() (node, error) {
	first := p.peek()
	root, err := p.or()
	if err != nil {
		return nil, err
	}
	if p.peek().kind != end {
		return nil, p.unexpected("AND, OR or the end")
	}
	return p.condition(root, first)
}

func (p *parser) or() (node, error)  { return p.chain("OR", p.and) }
func (p *parser) and() (node, error) { return p.chain("AND", p.equality) }

// chain reads parts that are joined by AND or by OR.
func (p *parser) chain(by string, part func() (node, error)) (node, error) {
	first := p.peek()
	left, err := part()
	if err != nil || !p.peek().is(by) {
		return left, err
	}
	if left, err = p.condition(left, first); err != nil {
		return nil, err
	}
	chain := &all{of: []node{left}, either: by == "OR"}
	for {
		if _, more := p.accept(by); !more {
			return chain, nil
		}
		first = p.peek()
		right, err := part()
		if err == nil {
			right, err = p.condition(right, first)
		}
		if err != nil {
			return nil, err
		}
		chain.of = append(chain.of, right)
	}
}

func (p *parser) unary() (node, error) {
	if p.depth++; p.depth > depthMax {
		return nil, p.mistake(p.peek(), fmt.Sprintf("more than %d signs and parentheses lie in each other", depthMax))
	}
	defer func() { p.depth-- }()

	if t, ok := p.accept("("); ok {
		inner, err := p.or()
		if err == nil {
			err = p.expect(")")
		}
		return inner, err
	} else if t.kind == name {
		return p.reference(), nil
	}

	sign, ok := p.accept("+", "-", "NOT")
	if !ok {
		return p.literal()
	}
	first := p.peek()
	of, err := p.unary()
	if err != nil {
		return nil, err
	}

	switch sign.word {
	case "NOT":
		of, err = p.condition(of, first)
		return &not{of}, err
	case "-":
		return negative(of), nil
	}
	return of, nil
}

// reference takes the name of a property.
func (p *parser) reference() node {
	name := p.take().word
	place, known := p.names[name]
	if !known {
		place = len(p.names)
		p.names[name] = place
	}
	return &reference{place}
}

func negative(n node) node {
	l, ok := n.(*literal)
	if !ok || l.kind != numeric {
		return &negation{}
	}
	l.number.negative = !l.number.negative
	return l
}

func (p *parser) literal() (node, error) {
	t := p.peek()
	l := &literal{}
	switch {
	case t.kind == text:
		l.kind, l.text = words, t.word
	case t.kind == digits:
		ok := false
		if l.number, ok = parseNumber(t.word); !ok {
			return nil, p.mistake(t, fmt.Sprintf("the number %s is out of range", clip(t.word)))
		}
		l.kind = numeric
	case t.is("TRUE"), t.is("FALSE"):
		l.kind, l.truth = boolean, t.word == "TRUE"
	case !t.is("NULL"):
		return nil, p.unexpected("a property, a text or a number")
	}
	p.take()
	return l, nil
}
