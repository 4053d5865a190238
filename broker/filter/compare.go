package filter

import "strings"

// kind is the type of a value. Properties are texts; nothing else has the type of what they stand for.
type kind uint8

const (
	unknown kind = iota // also what is not there
	words
	numeric
	boolean
)

type value struct {
	kind   kind
	truth  bool
	text   string
	number number
}

func truth(b bool) value { return value{kind: boolean, truth: b} }

// asNumber is the number that a text spells.
func (v *value) asNumber() (number, bool) {
	switch v.kind {
	case numeric:
		return v.number, true
	case words:
		return parseNumber(v.text)
	}
	return number{}, false
}

// asTruth is the truth value of a text as Java reads it: all but "true" is false.
func (v *value) asTruth() (truth, ok bool) {
	switch v.kind {
	case boolean:
		return v.truth, true
	case words:
		return strings.EqualFold(v.text, "true"), true
	}
	return false, false
}

// equal compares two values for = and <>. The type of a literal decides how a property is read. A missing property
// makes it unknown on the left and false on the right; two of them are equal.
func equal(l, r value) value {
	switch {
	case l.kind == unknown && r.kind == unknown:
		return truth(true)
	case l.kind == unknown:
		return value{}
	case r.kind == unknown:
		return truth(false)
	case l.kind == words && r.kind == words:
		return truth(l.text == r.text)
	case l.kind == boolean || r.kind == boolean:
		left, leftOK := l.asTruth()
		right, rightOK := r.asTruth()
		return truth(leftOK && rightOK && left == right)
	}
	if c, ok := order(&l, &r); ok {
		return truth(c == 0)
	}
	return value{}
}

// order compares two values as numbers; ok is false if one is none.
func order(l, r *value) (c int, ok bool) {
	left, leftOK := l.asNumber()
	right, rightOK := r.asNumber()
	if !leftOK || !rightOK {
		return 0, false
	}
	return left.compare(&right), true
}
