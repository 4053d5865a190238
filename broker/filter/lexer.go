package filter

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// kindOf is the kind of a token.
type kindOf uint8

const (
	end kindOf = iota
	name
	keyword
	text
	digits // a number
	symbol
)

// token is one word of an expression. Of a keyword word is in capitals, of a text it is what stands between the quotes.
type token struct {
	kind kindOf
	word string
	at   int // bytes before it
}

var keywords = map[string]bool{
	"NOT": true, "AND": true, "OR": true, "BETWEEN": true, "IN": true, "TRUE": true, "FALSE": true, "NULL": true, "IS": true,
	"CONTAINS": true, "STARTSWITH": true, "ENDSWITH": true,
}

// symbols are tried in this order.
var symbols = []string{"<>", "<=", ">=", "=", "<", ">", "(", ")", ",", "+", "-"}

// lexer cuts an expression into tokens.
type lexer struct {
	source string
	pos    int
	tokens []token
}

func scan(source string) ([]token, error) {
	l := lexer{source: source}
	for {
		if err := l.skip(); err != nil {
			return nil, err
		}
		if l.pos == len(source) {
			return append(l.tokens, token{end, "", l.pos}), nil
		}
		if err := l.next(); err != nil {
			return nil, err
		}
	}
}

func (l *lexer) rest() string { return l.source[l.pos:] }

// skip goes behind blanks and comments.
func (l *lexer) skip() error {
	for {
		l.pos += len(l.rest()) - len(strings.TrimLeft(l.rest(), " \t\r\n\f"))
		switch {
		case strings.HasPrefix(l.rest(), "--"):
			if line := strings.IndexAny(l.rest(), "\r\n"); line >= 0 {
				l.pos += line
			} else {
				l.pos = len(l.source)
			}
		case strings.HasPrefix(l.rest(), "/*"):
			_, after, closed := strings.Cut(l.rest()[2:], "*/")
			if !closed {
				return l.mistake(l.pos, "a comment has no end")
			}
			l.pos = len(l.source) - len(after)
		default:
			return nil
		}
	}
}

// next reads the token at pos, where there is one.
func (l *lexer) next() error {
	switch c := l.source[l.pos]; {
	case c == '\'':
		return l.text()
	case isLetter(c):
		n := 1
		for n < len(l.rest()) && (isLetter(l.rest()[n]) || isDigit(l.rest()[n])) {
			n++
		}
		if word := strings.ToUpper(l.rest()[:n]); keywords[word] {
			l.add(keyword, word, n)
		} else {
			l.add(name, l.rest()[:n], n)
		}
		return nil
	case isDigit(c), c == '.' && len(l.rest()) > 1 && isDigit(l.rest()[1]):
		n := numberLength(l.rest())
		word := l.rest()[:n]
		if n < len(l.rest()) && (l.rest()[n] == 'l' || l.rest()[n] == 'L') { // as Java writes a long
			n++
		}
		l.add(digits, word, n)
		return nil
	}

	for _, s := range symbols {
		if strings.HasPrefix(l.rest(), s) {
			l.add(symbol, s, len(s))
			return nil
		}
	}
	return l.mistake(l.pos, l.unknown())
}

// text reads what stands in quotes; two quotes in it are one.
func (l *lexer) text() error {
	for n := 1; n < len(l.rest()); n++ {
		if l.rest()[n] != '\'' {
			continue
		}
		if n+1 < len(l.rest()) && l.rest()[n+1] == '\'' {
			n++
			continue
		}
		l.add(text, strings.ReplaceAll(l.rest()[1:n], "''", "'"), n+1)
		return nil
	}
	return l.mistake(l.pos, "a text has no closing quote")
}

func (l *lexer) add(kind kindOf, word string, length int) {
	l.tokens = append(l.tokens, token{kind, word, l.pos})
	l.pos += length
}

// unknown says what is wrong with a character that begins no token.
func (l *lexer) unknown() string {
	c, _ := utf8.DecodeRuneInString(l.rest())
	switch {
	case strings.HasPrefix(l.rest(), "!="):
		return "instead of != write <>"
	case strings.ContainsRune("\"`‘’“”", c):
		return "a text stands in single quotes, a property in none"
	}
	return fmt.Sprintf("%q has no meaning", c)
}

func (l *lexer) mistake(at int, problem string) error { return mistake(l.source, at, problem) }

// mistake is an error at a byte of source.
func mistake(source string, at int, problem string) error {
	return &Error{utf8.RuneCountInString(source[:at]) + 1, problem}
}

func isLetter(c byte) bool {
	isLower, isUpper := c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z'
	return isLower || isUpper || c == '_' || c == '$'
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
