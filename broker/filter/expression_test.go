package filter

import (
	"errors"
	"maps"
	"math/big"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestMistakesHaveTheirPlace(t *testing.T) {
	for _, tt := range []struct {
		expression string
		position   int
		problem    string // a part of it
	}{
		{"", 1, "the end stands here instead of a property"},
		{"a = ", 5, "the end"},
		{"a = 5 AND", 10, "the end"},
		{"a = 5 b = 6", 7, `"b" stands here instead of AND, OR or the end`},
		{"a == 5", 4, `"="`},
		{"a != 5", 3, "write <>"},
		{"a = 5;", 6, `';' has no meaning`},
		{`b = "x"`, 5, "single quotes"},
		{"`b` = 'x'", 1, "single quotes"},
		{"b = 'x", 5, "no closing quote"},
		{"b LIKE 'x%'", 3, "CONTAINS, STARTSWITH and ENDSWITH"},
		{"a = 5 /* b", 7, "a comment has no end"},
		{"(a = 5", 7, "the end stands here instead of )"},
		{"a IN (5)", 7, "a text in single quotes"},
		{"a IN ('5'", 10, "instead of )"},
		{"'5' IN ('5')", 1, "IN looks for a property"},
		{"b = 'é' AND 中 = 5", 13, `'中' has no meaning`},
		{"a > '5'", 5, "only numbers"},
		{"b = 'x' OR TRUE > a", 12, "only numbers"},
		{"a BETWEEN 5 AND 1", 11, "the smaller number first"},
		{"a = NULL", 5, "IS NULL"},
		{"a IS 5", 6, "instead of NULL"},
		{"a NOT 5", 7, "instead of BETWEEN"},
		{"5", 1, "neither true nor false"},
		{"a = 5 AND 'x'", 11, "neither true nor false"},
		{"a = 1e99999999999", 5, "out of range"},
		{"a = 5 AND (b = 'x' OR )", 23, `")" stands here`},
		{strings.Repeat("(", 10_000), depthMax + 1, "lie in each other"},
		{strings.Repeat("NOT ", 10_000) + "a", 4*depthMax + 1, "lie in each other"},
		{"a" + strings.Repeat("=a", 10_000), 2*(depthMax+2) + 0, "follow each other"},
		{"a = '" + strings.Repeat("x", LengthMax) + "'", 1, "at most 65536"},
	} {
		_, err := Compile(tt.expression)
		var mistake *Error
		if !errors.As(err, &mistake) || mistake.Position != tt.position || !strings.Contains(mistake.Problem, tt.problem) {
			t.Errorf("%.40q: %v, want %q at %d", tt.expression, err, tt.problem, tt.position)
		}
	}
}

// A long expression is no deep one.
func TestLongExpressions(t *testing.T) {
	parts := make([]string, 3000)
	for i := range parts {
		parts[i] = "(NOT b = '')"
	}
	for _, expression := range []string{"(FALSE) OR " + strings.Join(parts, " OR ") + " OR a = 7", "a IN ('" + strings.Repeat("x','", 10_000) + "7')"} {
		e, err := Compile(expression)
		if err != nil {
			t.Fatal(err)
		}
		if !e.Matches(maps.All(map[string]string{"a": "7"})) || e.Matches(maps.All(map[string]string{"a": "8"})) {
			t.Errorf("%.40s… does not tell 7 from 8", expression)
		}
	}
}

func TestTheLastOfEqualNamesCounts(t *testing.T) {
	e, err := Compile("a = 2")
	if err != nil {
		t.Fatal(err)
	}
	if !e.Matches(func(yield func(name, value string) bool) { _ = yield("a", "1") && yield("b", "1") && yield("a", "2") }) {
		t.Error("the first a counts")
	}
}

// TestNumbersCompareAsNumbers holds comparisons against those of exact fractions.
func TestNumbersCompareAsNumbers(t *testing.T) {
	spelled := rapid.StringMatching(`[+-]?(0{0,3}[0-9]{1,25}(\.[0-9]{0,25})?|\.[0-9]{1,5})([eE][+-]?[0-9]{1,2})?`)
	rapid.Check(t, func(t *rapid.T) {
		a, b := spelled.Draw(t, "a"), spelled.Draw(t, "b")
		if rapid.Bool().Draw(t, "alike") {
			b = a + strings.Repeat("0", strings.Count(a, ".")*(1-min(1, strings.Count(strings.ToLower(a), "e"))))
		}
		x, ok := parseNumber(a)
		y, also := parseNumber(b)
		exactA, _ := new(big.Rat).SetString(a)
		exactB, _ := new(big.Rat).SetString(b)
		if !ok || !also || x.compare(&y) != exactA.Cmp(exactB) || y.compare(&x) != exactB.Cmp(exactA) {
			t.Fatalf("%s and %s compare as %d, want %d", a, b, x.compare(&y), exactA.Cmp(exactB))
		}
	})
	for _, s := range []string{"", " ", ".", "-", "+-1", "1e", "e5", "1.2.3", "0x10", "5f", "NaN", "Infinity", "1 2", "１"} {
		if _, ok := parseNumber(s); ok {
			t.Errorf("%q is a number", s)
		}
	}
}

func FuzzExpression(f *testing.F) {
	for _, s := range []string{
		"a > 5 AND (b IN ('x','y') OR NOT c)", "a BETWEEN .5 AND 1e3 -- x", "a NOT CONTAINS 'it''s' = TRUE", "((((", "a IS NOT NULL /* */", "-- \n -+-5 <> a",
		"0'" + strings.Repeat("\x85", 50) + "'", // no text in any encoding that is known here
	} {
		f.Add(s, "5")
	}
	f.Fuzz(func(t *testing.T, expression, property string) {
		e, err := Compile(expression)
		if err != nil {
			var mistake *Error
			if !errors.As(err, &mistake) || mistake.Position < 1 || mistake.Position > utf8.RuneCountInString(expression)+1 {
				t.Errorf("%v, in %d characters", err, utf8.RuneCountInString(expression))
			}
			return
		}
		all := map[string]string{"a": property, "b": expression}
		matches := e.Matches(maps.All(all))
		opposite, err := Compile("NOT (" + expression + "\n)")
		if err == nil && matches && opposite.Matches(maps.All(all)) {
			t.Errorf("%q and its opposite are true", expression)
		}
	})
}

func BenchmarkMatches(b *testing.B) {
	e, err := Compile("a BETWEEN 3 AND 5 AND region IN ('eu', 'us')")
	if err != nil {
		b.Fatal(err)
	}
	properties := maps.All(map[string]string{"a": "4", "region": "us", "UNIQ_KEY": "7F0000010000", "CLUSTER": "c", "WAIT": "true"})
	b.ReportAllocs()
	for b.Loop() {
		e.Matches(properties)
	}
}
