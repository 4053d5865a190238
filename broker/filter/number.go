package filter

import (
	"cmp"
	"strconv"
	"strings"
)

// number is a decimal number as it was written: 0.DIGITS × 10^scale. Nothing is rounded, so that long ids and prices
// compare as what they are.
type number struct {
	negative    bool
	whole, part string // the digits before and behind the point, the first is not 0; none: it is zero
	scale       int
}

// numberLength is how many bytes of s, which begins with a digit or a point, belong to a number without a sign.
func numberLength(s string) int {
	n := digitsAt(s, 0)
	if n < len(s) && s[n] == '.' {
		n += 1 + digitsAt(s, n+1)
	}
	if n < len(s) && (s[n] == 'e' || s[n] == 'E') {
		first := n + 1
		if first < len(s) && (s[first] == '+' || s[first] == '-') {
			first++
		}
		if more := digitsAt(s, first); more > 0 {
			n = first + more
		}
	}
	return n
}

// digitsAt counts the digits of s from a place on.
func digitsAt(s string, from int) int {
	n := 0
	for from+n < len(s) && isDigit(s[from+n]) {
		n++
	}
	return n
}

// parseNumber reads a number, with blanks around it as Java does.
func parseNumber(s string) (n number, ok bool) {
	s = strings.Trim(s, " \t\r\n\f")
	if s != "" && (s[0] == '-' || s[0] == '+') {
		n.negative = s[0] == '-'
		s = s[1:]
	}
	if numberLength(s) != len(s) {
		return number{}, false
	}
	mantissa := s
	if e := strings.IndexAny(s, "eE"); e >= 0 {
		power, err := strconv.ParseInt(s[e+1:], 10, 32)
		if err != nil {
			return number{}, false
		}
		mantissa, n.scale = s[:e], int(power)
	}
	whole, part, _ := strings.Cut(mantissa, ".")
	if whole == "" && part == "" {
		return number{}, false
	}
	if n.whole, n.part = strings.TrimLeft(whole, "0"), part; n.whole == "" {
		n.part = strings.TrimLeft(part, "0")
		n.scale -= len(part) - len(n.part)
	}
	n.scale += len(n.whole)
	return n, true
}

func (n *number) sign() int {
	switch {
	case n.whole == "" && n.part == "":
		return 0
	case n.negative:
		return -1
	}
	return 1
}

// digit is the one at place i, 0 behind the last.
func (n *number) digit(i int) byte {
	switch {
	case i < len(n.whole):
		return n.whole[i]
	case i < len(n.whole)+len(n.part):
		return n.part[i-len(n.whole)]
	}
	return '0'
}

// compare returns -1, 0 or 1.
func (n *number) compare(to *number) int {
	sign := n.sign()
	if c := cmp.Compare(sign, to.sign()); c != 0 || sign == 0 {
		return c
	}
	c := cmp.Compare(n.scale, to.scale)
	for i := 0; c == 0 && i < max(len(n.whole)+len(n.part), len(to.whole)+len(to.part)); i++ {
		c = cmp.Compare(n.digit(i), to.digit(i))
	}
	return c * sign
}
