package topic

import (
	"maps"
	"slices"
	"testing"
)

func TestKeysMayHaveQuotes(t *testing.T) {
	for _, tt := range []struct {
		text string
		want []string
	}{
		{"a", []string{"a"}}, {"a,b", []string{"a", "b"}}, {`"a,b",c`, []string{"a,b", "c"}}, {"", nil},
		{`say "hi"`, []string{`say "hi"`}}, {`5" disk`, []string{`5" disk`}},
		{`"""quoted"""`, []string{`"quoted"`}}, {`it's`, []string{`it's`}}, {"{\"id\":7}", []string{`{"id":7}`}},
	} {
		var k keyList
		if err := k.Set(tt.text); err != nil || !slices.Equal(k, tt.want) {
			t.Errorf("%s: %q, %v", tt.text, k, err)
		}
	}
}

func TestPropertiesAreStoredAsGiven(t *testing.T) {
	for text, want := range map[string]propertyList{
		`title=say "hi"`: {"title": `say "hi"`}, `a="x"`: {"a": `"x"`}, `a=1,2`: {"a": "1,2"}, `a=1,b=2`: {"a": "1", "b": "2"},
		`"a=1,b=2",c=3`: {"a": "1,b=2", "c": "3"}, `"a=1"`: {"a": "1"}, `j={"q":"x=1","n":2}`: {"j": `{"q":"x=1","n":2}`}, "a=1\nb=2": {"a": "1\nb=2"},
		"a": {}, "": {},
	} {
		got := propertyList{}
		if err := got.Set(text); !maps.Equal(got, want) || (err != nil) != (len(want) == 0) {
			t.Errorf("%s gives %q, %v; want %q", text, got, err, want)
		}
	}
}
