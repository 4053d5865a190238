package topicattr

import "testing"

func TestParseAcceptsOnlyWhatStringReturns(t *testing.T) {
	text := Layout{"g1": 4, "g0": 6, "g2": 0}.String()
	if l, err := ParseLayout(text); text != "g0:6;g1:4" || err != nil || l.Total() != 10 {
		t.Errorf("%q is parsed as %v, %v", text, l, err)
	}
	for _, bad := range []string{"g0", "g0:", ":4", "g0:0", "g0:-1", "g0:+4", "g0:4;", "g1:4;g0:4", "g0:4;g0:4", "g 0:4", "g0:4:4", "g0:65536;g1:1"} {
		if l, err := ParseLayout(bad); err == nil {
			t.Errorf("%q is parsed as %v", bad, l)
		}
	}
}

func TestSplitIsTheInverseOfJoin(t *testing.T) {
	for _, text := range []string{"", "g0:4", "g0:4;g1:4"} {
		attribute := JoinLayout(7, text)
		if version, got := SplitLayout(attribute); version != 7 || got != text ||
			KindOf("", false, map[string]string{AttributeLayout: attribute}).Is(Ordered) != (text != "") {
			t.Errorf("%q is split into %d and %q", attribute, version, got)
		}
	}
}
