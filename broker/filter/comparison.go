package filter

import "fmt"

// equality reads comparisons for which both sides may be anything.
func (p *parser) equality() (node, error) {
	first := p.peek()
	left, err := p.comparison()
	for n := 0; err == nil; n++ {
		t, ok := p.accept("=", "<>", "IS")
		if !ok {
			return left, nil
		}
		if err = p.link(n, t); err != nil {
			break
		}
		if t.word == "IS" {
			_, opposite := p.accept("NOT")
			left, err = negatedIf(opposite, &isNull{left}), p.expect("NULL")
		} else {
			left, err = p.equals(left, first, t.word == "<>")
		}
	}
	return nil, err
}

// link counts comparisons of what was compared before.
func (p *parser) link(before int, t token) error {
	if before > 0 {
		p.chained++
	}
	if p.chained > depthMax {
		return p.mistake(t, fmt.Sprintf("more than %d comparisons follow each other without AND or OR", depthMax))
	}
	return nil
}

func negatedIf(opposite bool, n node) node {
	if opposite {
		return &not{n}
	}
	return n
}

func (p *parser) equals(left node, first token, opposite bool) (node, error) {
	second := p.peek()
	right, err := p.comparison()
	if err == nil {
		err = p.notNull(left, first)
	}
	if err == nil {
		err = p.notNull(right, second)
	}
	return negatedIf(opposite, &equality{left, right}), err
}

// comparison reads comparisons of numbers, and those with a keyword.
func (p *parser) comparison() (node, error) {
	first := p.peek()
	left, err := p.unary()

	for n := 0; err == nil; n++ {
		t, ok := p.accept("<", "<=", ">", ">=", "NOT", "BETWEEN", "IN", "CONTAINS", "STARTSWITH", "ENDSWITH")
		if !ok {
			return left, nil
		}
		if err = p.link(n, t); err != nil {
			break
		}

		opposite := t.word == "NOT"
		if opposite {
			if t, ok = p.accept("BETWEEN", "IN", "CONTAINS", "STARTSWITH", "ENDSWITH"); !ok {
				return nil, p.unexpected("BETWEEN, IN, CONTAINS, STARTSWITH or ENDSWITH")
			}
		}
		switch t.word {
		case "BETWEEN":
			left, err = p.between(left, first, opposite)
		case "IN":
			left, err = p.in(left, first, opposite)
		case "CONTAINS", "STARTSWITH", "ENDSWITH":
			part := ""
			part, err = p.expectText()
			left = &find{of: left, text: part, found: finders[t.word], not: opposite}
		default:
			left, err = p.inequality(left, first, t.word)
		}
	}
	return nil, err
}

// orders says for each comparison of which order of its sides it is true.
var orders = map[string]func(order int) bool{
	"<":  func(order int) bool { return order < 0 },
	"<=": func(order int) bool { return order <= 0 },
	">":  func(order int) bool { return order > 0 },
	">=": func(order int) bool { return order >= 0 },
}

func (p *parser) inequality(left node, first token, by string) (node, error) {
	if err := p.orderable(left, first); err != nil {
		return nil, err
	}
	right, err := p.bound()
	return &inequality{left, right, orders[by]}, err
}

// bound reads what a value can be smaller or greater than.
func (p *parser) bound() (node, error) {
	first := p.peek()
	n, err := p.unary()
	if err == nil {
		err = p.orderable(n, first)
	}
	return n, err
}

func (p *parser) between(left node, first token, outside bool) (node, error) {
	if err := p.orderable(left, first); err != nil {
		return nil, err
	}
	at := p.peek()
	low, err := p.bound()
	if err == nil {
		err = p.expect("AND")
	}
	if err != nil {
		return nil, err
	}
	high, err := p.bound()
	switch {
	case err != nil:
		return nil, err
	case outside:
		return &all{of: []node{&inequality{left, low, orders["<"]}, &inequality{left, high, orders[">"]}}, either: true}, nil
	case greater(low, high):
		return nil, p.mistake(at, "BETWEEN wants the smaller number first")
	}
	return &all{of: []node{&inequality{left, low, orders[">="]}, &inequality{left, high, orders["<="]}}}, nil
}

// greater reports whether both are numbers and a is the greater one.
func greater(a, b node) bool {
	x, fixed := a.(*literal)
	y, alsoFixed := b.(*literal)
	return fixed && alsoFixed && x.number.compare(&y.number) > 0
}

func (p *parser) in(left node, first token, outside bool) (node, error) {
	if _, ok := left.(*reference); !ok {
		return nil, p.mistake(first, "IN looks for a property, and this is none")
	}
	if err := p.expect("("); err != nil {
		return nil, err
	}
	texts := map[string]bool{}
	for {
		t, err := p.expectText()
		if err != nil {
			return nil, err
		}
		texts[t] = true
		if _, more := p.accept(","); !more {
			return negatedIf(outside, &in{left, texts}), p.expect(")")
		}
	}
}
