package declare

import (
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/config"
)

func TestApplyReadsTheExportOfStoredRulesThatMatchNothing(t *testing.T) {
	pub := []string{"pub"}
	u := user{Name: "shop", Rules: []rule{
		{Resource: "Topic:a", Allow: pub},
		{Resource: "Topic: b", Deny: pub},
		{Resource: "Topic:c", Deny: pub, From: []string{"0.0.0.0", "10.0.0.1"}},
		{Resource: "Topic:d", Allow: pub, From: []string{"0.0.0.0"}}, // must not become a rule for all addresses
	}}
	var warnings strings.Builder
	u.Rules = effectiveRules(&warnings, u)
	d, err := read(config.EncodeDocument("yaml", file{Users: []user{u}}))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"Topic:a": "allow pub", "Topic:c": "deny pub from 10.0.0.1"}
	if got := effects(d.Users[0].Rules); !maps.Equal(got, want) || strings.Count(warnings.String(), "warning:") != 3 {
		t.Errorf("got %v, want %v and three warnings:\n%s", got, want, &warnings)
	}
}

func TestAnyTextSurvivesAFile(t *testing.T) {
	pieces := []string{
		"a", "0", "1.10", "e3", "true", "no", "~", " ", "\t", "\r", "\n", "\x00", "\a", "\x7f", "\u0085", "\u00a0", "\u2028", "\ufeff",
		"$", "%", "{", "}", "${A}", `"`, "'", `\`, ":", "#", "*", "-", "上", "😀",
	}
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 5).Draw(t, "pieces"), "")
		for _, format := range []string{"yaml", "hcl"} {
			if e := (kvEntry{Namespace: "n", Key: text, Value: text}); !e.survives(format) {
				t.Fatalf("%q does not survive as\n%s", text, config.EncodeDocument(format, file{KV: []kvEntry{e}}))
			}
		}
	})
	for text, format := range map[string]string{"\xff": "yaml", "e\u0301": "hcl"} {
		if e := (kvEntry{Namespace: "n", Key: "k", Value: text}); e.survives(format) {
			t.Errorf("%q is said to survive %s", text, format)
		}
	}
}
