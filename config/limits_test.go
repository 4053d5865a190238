package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func repeat(n int, format string) string {
	var text strings.Builder
	for i := range n {
		text.WriteString(strings.NewReplacer("#", fmt.Sprint(i), "@", fmt.Sprint(i+1)).Replace(format))
	}
	return text.String()
}

// loadText loads a cluster file with this text.
func loadText(t *testing.T, format, text string) (*Loaded, error) {
	file := filepath.Join(t.TempDir(), "f."+format)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(Source{File: file, Env: []string{}})
}

func TestFilesBeyondALimitGetAShortRefusal(t *testing.T) {
	if testing.Short() {
		t.Skip("it parses files of many megabytes")
	}
	const many = 11_000 // more than the YAML library nests
	nested := func(open, shut string) string { return strings.Repeat(open, many) + "1" + strings.Repeat(shut, many) }
	for _, tt := range []struct{ name, format, text, want string }{
		{"size", "yaml", strings.Repeat("a", fileBytesMax+1), "larger than 16MiB"},
		{"tokens", "hcl", strings.Repeat(",", fileTokensMax+1), "punctuation marks"},
		{"HCL lists", "hcl", "item = " + nested("[", "]"), tooDeep},
		{"HCL lists that stay open", "hcl", "item = " + nested("[", ""), tooDeep},
		{"HCL blocks", "hcl", nested("a {\n", "}\n"), tooDeep},
		{"HCL parentheses", "hcl", "item = " + nested("(", ")"), tooDeep},
		{"HCL templates", "hcl", "item = " + nested(`"${`, `}"`), tooDeep},
		{"HCL directives", "hcl", `item = "` + nested("%{if true}", "%{endif}") + `"`, "operators"},
		{"HCL signs", "hcl", "item = " + nested("-", ""), "operators"},
		{"HCL sums", "hcl", "item = " + nested("", "-1"), "operators"},
		{"HCL conditions", "hcl", "item = " + nested("true ? 1 : ", ""), "operators"},
		{"HCL indexes", "hcl", "item = " + nested("", "[a]"), "operators"},
		{"HCL loops", "hcl", "item = " + strings.Repeat("[for a in [1,2,3,4,5,6,7,8,9] : ", 20) + "a" + strings.Repeat("]", 20), tooExpanded},
		{"HCL strings that double", "hcl", `item = [for a in ["x"] : ` + strings.Repeat(`[for a in ["${(a)}${(a)}${(a)}${(a)}"] : `, 20) + "a" +
			strings.Repeat("]", 21), tooExpanded},
		{"HCL numbers", "hcl", `item = "a${1e999999999}"`, "out of range"},
		{"HCL attributes", "hcl", repeat(keysMax+1, "a# = 1\n"), tooManyKeys},
		{"HCL block types", "hcl", repeat(keysMax+1, "a# {}\n"), tooManyKeys},
		{"YAML lists", "yaml", "item: " + strings.Repeat("[", 40) + strings.Repeat("]", 40), tooDeep},
		{"YAML beyond its library's depth", "yaml", "item: " + nested("[", "]"), tooDeep},
		{"YAML keys", "yaml", repeat(keysMax+1, "a#: 1\n"), tooManyKeys},
		{"YAML alias of itself", "yaml", "item: &a [*a]", tooDeep},
		{"YAML merge of itself", "yaml", "item: &a {<<: *a}", tooDeep},
		{"YAML aliases that multiply", "yaml", "x-0: &a0 " + strings.Repeat("a", 1000) + "\n" + repeat(20, "x-@: &a@ [*a#, *a#, *a#, *a#]\n") + "item: *a20",
			tooExpanded},
		{"one line with many problems", "yaml", "{item: [" + repeat(2000, "{name: a#, colour: red}, ") + "], broker: [" +
			repeat(2000, "{name: a#, colour: red}, ") + "]}",
			`unknown key "colour"`},
		{"a long key", "hcl", strings.Repeat("a", many*10) + " = 1", "unknown key"},
		{"a mistake at the end of a long JSON file", "yaml", "{\"item\": [\n" + repeat(2000, "{\"name\": \"a#\"},\n") + "}}", "f.yaml:200"},
	} {
		_, err := loadText(t, tt.format, tt.text)
		problems := DecodeDocument("f."+tt.format, tt.format, []byte(tt.text), []string{}, new(testDocument))
		for _, got := range []string{fmt.Sprint(err), problems.Error()} {
			if !strings.Contains(got, tt.want) || len(got) > 100_000 {
				t.Errorf("%s: got %d bytes, want few with %q: %.300s", tt.name, len(got), tt.want, got)
			}
		}
	}
}

func TestAnExcerptKeepsTheCaretUnderTheProblemAndHidesSecrets(t *testing.T) {
	filler := repeat(50, "{name: 上海#}, ")
	for _, secret := range []string{"short-hunter2", strings.Repeat("hunter2", 50)} {
		text := "item: [" + filler + `{password: "` + secret + `", colour: red}, ` + filler + "]"
		problems := DecodeDocument("f", "yaml", []byte(text), []string{}, new(testDocument))
		lines := strings.Split(problems[1].String(), "\n")
		at := strings.Index(lines[2], "^")
		if got := string([]rune(lines[1])[at:]); !strings.HasPrefix(got, "colour") || strings.Contains(problems.Error(), "hunter2") {
			t.Errorf("got\n%s", problems)
		}
	}
}

func TestOrdinaryFormsOfADocument(t *testing.T) {
	want := testDocument{Items: []testItem{{Name: "a", Count: new(int32(2))}, {Name: "b", Count: new(int32(2))}}}
	for name, text := range map[string]string{
		"several documents":         "item: [{name: a, count: 2}]\n---\nitem: [{name: b, count: 2}]",
		"empty documents":           "---\n# nothing\n---\nitem: [{name: a, count: 2}, {name: b, count: 2}]\n...\n---\n",
		"an alias":                  "item: [{name: a, count: &n 2}, {name: b, count: *n}]",
		"a merge key":               "item:\n  - &usual {name: a, count: 2}\n  - <<: *usual\n    name: b",
		"a merge after its key":     "item: [&usual {name: a, count: 2}, {name: b, <<: *usual}]",
		"the first merge wins":      "x-a: &a {count: 2}\nx-b: &b {name: b, count: 3}\nitem: [{<<: *a, name: a}, {<<: [*a, *b]}]",
		"merges of merges":          "x-a: &a {count: 2}\nx-b: &b {<<: *a, name: b}\nitem: [{<<: *b, name: a}, *b]",
		"variables in braces":       "item: [{name: ${NAME}, count: ${COUNT}}, {name: ${UNSET:-b}, count: ${COUNT}}]",
		"hcl: a for expression":     `item = [for name in ["a", "b"] : {name = name, count = 2}]`,
		"hcl: a template in a loop": `item = [for i, name in ["a", "b"] : {name = "${(name)}", count = "%{if i >= 0}2%{endif}"}]`,
	} {
		var got testDocument
		format := "yaml"
		if strings.HasPrefix(name, "hcl") {
			format = "hcl"
		}
		if problems := DecodeDocument("f", format, []byte(text), []string{"NAME=a", "COUNT=2"}, &got); problems != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v: %v", name, got, problems)
		}
	}
}

func TestAClusterFileMayShareSettingsBetweenBrokerGroups(t *testing.T) {
	loaded, err := loadText(t, "yaml", `---
x-usual: &usual
  store: {retention: 5h}
broker:
  - {<<: *usual, name: A, peer: [{id: n0, raft: "127.0.0.1:10", client: "127.0.0.1:20"}]}
  - {<<: *usual, name: B, peer: [{id: n0, raft: "127.0.0.1:30", client: "127.0.0.1:40"}]}
---
node: n0
---
`)
	if err != nil {
		t.Fatal(err)
	}
	if a, b := loaded.Brokers[0].Store.Retention, loaded.Brokers[1].Store.Retention; a.Hours() != 5 || a != b || loaded.Node != "n0" {
		t.Errorf("got the retentions %s and %s and the node %q, want 5h and n0", a, b, loaded.Node)
	}
}
