package filter

import (
	"maps"
	"os"
	"strings"
	"testing"
)

// valueOf compiles an expression and says what it is for some properties: true, false, null, or PARSEERR if it does not
// compile.
func valueOf(t *testing.T, expression string, properties map[string]string) string {
	t.Helper()
	e, err := Compile(expression)
	if err != nil {
		return "PARSEERR"
	}
	asked := make([]property, len(e.names))
	for name, at := range e.names {
		text, there := properties[name]
		asked[at] = property{text, there}
	}
	v := e.root.value(asked)
	want := "null"
	if v.kind == boolean {
		want = "false"
		if v.truth {
			want = "true"
		}
	}
	if got := e.Matches(maps.All(properties)); got != (want == "true") {
		t.Errorf("%s: matches = %v, its value is %s", expression, got, want)
	}
	return want
}

// TestValuesAreThoseOfRocketMQ goes through testdata/upstream.txt.
func TestValuesAreThoseOfRocketMQ(t *testing.T) {
	data, err := os.ReadFile("testdata/upstream.txt")
	if err != nil {
		t.Fatal(err)
	}
	properties := map[string]string{}
	compared := 0
	for line := range strings.Lines(string(data)) {
		fields := strings.Split(strings.TrimRight(line, "\n"), "\t")
		switch {
		case strings.HasPrefix(line, "#"):
			continue
		case fields[0] == "property":
			properties[fields[1]] = fields[2]
			continue
		}
		want := fields[0]
		if len(fields) > 2 {
			want = fields[2]
		}
		expression := strings.ReplaceAll(fields[1], `\n`, "\n")
		if got := valueOf(t, expression, properties); got != want {
			t.Errorf("%s\t%s\t%s", fields[0], fields[1], got)
		}
		compared++
	}
	if compared < 200 {
		t.Errorf("only %d expressions were compared", compared)
	}
}
