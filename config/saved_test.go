package config

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

func utf16File(s string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(s)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func replacing(pairs ...string) func(string) string {
	return func(s string) string { return strings.NewReplacer(pairs...).Replace(s) }
}

// savedAs is how editors, people and systems save a file again.
var savedAs = []struct {
	name string
	ends string // for another end of the file's name
	save func(string) string
	hcl  string // what the message has; "" if the result is the same
	yaml string
}{
	{name: "as it is", save: replacing()},
	{name: "byte-order mark", save: func(s string) string { return "\ufeff" + s }},
	{name: "UTF-16 LE", save: func(s string) string { return utf16File("\ufeff"+s, binary.LittleEndian) }},
	{name: "UTF-16 BE", save: func(s string) string { return utf16File("\ufeff"+s, binary.BigEndian) }},
	{name: "UTF-16 LE without its mark", save: func(s string) string { return utf16File(s, binary.LittleEndian) }},
	{name: "UTF-16 BE without its mark", save: func(s string) string { return utf16File(s, binary.BigEndian) }},
	{name: "CRLF", save: replacing("\n", "\r\n")},
	{name: "CR", save: replacing("\n", "\r")},
	{name: "capital ending", ends: "CAPITALS", save: replacing()},
	{name: "Latin-1 in a comment", save: func(s string) string { return "# gr\xfc\xdfe\n" + s }},
	{name: "a control character in a comment", save: func(s string) string { return "# \x1b[1m\n" + s }},
	{name: "quoted numbers and booleans", save: replacing("= 4\n", "= \"4\"\n", "default_queues: 4", "default_queues: \"4\"",
		"= true\n", "= \"true\"\n", "auto_create: true", "auto_create: 'True'")},
	{name: "units in other letter cases and with a space", save: replacing("3d", "3 D", "500ms", "500 MS", "1.5s", "1.5S", "1GiB", "1 gib")},
	{name: "no-break spaces in a comment", save: func(s string) string { return "#\u00a0a\u00a0b\n" + s }},

	{name: "Latin-1 in a value", save: replacing("RaftNode00", "Gr\xfc\xdfe"), hcl: "invalid UTF-8", yaml: "invalid UTF-8"},
	{name: "indented with a tab", save: replacing("\n  listen", "\n\tlisten"), yaml: ":5:1: the line is indented with a tab"},
	{name: "indented with a no-break space", save: replacing("\n  listen", "\n\u00a0 listen"),
		hcl: ":6:1: the line is indented with a no-break space", yaml: ":5:1: the line is indented with a no-break space"},
	{name: "a no-break space after a key", save: replacing("data_dir = ", "data_dir =\u00a0", "data_dir: ", "data_dir:\u00a0"),
		hcl: ":3:11: the line has a no-break space", yaml: ":3:10: the line has a no-break space"},
	{name: "nothing", save: func(string) string { return "" }, hcl: "the file has no settings", yaml: "the file has no settings"},
	{name: "comments only", save: func(string) string { return "# cluster = \"a\"\r# cluster: a\r" },
		hcl: "the file has no settings", yaml: "the file has no settings"},
	{name: "zeros, after a crash", save: func(s string) string { return strings.Repeat("\x00", len(s)) }, hcl: ":1:1: ", yaml: ":1:1: "},
}

// TestFilesAsTheyAreSaved: however a cluster file is saved, it gives the same configuration or a message that names the
// cause.
func TestFilesAsTheyAreSaved(t *testing.T) {
	for _, format := range []string{"hcl", "yaml"} {
		original := "testdata/three-node." + format
		src, err := os.ReadFile(original)
		if err != nil {
			t.Fatal(err)
		}
		want := load(t, Source{File: original}).Config
		for _, tt := range savedAs {
			message, ending := map[string]string{"hcl": tt.hcl, "yaml": tt.yaml}[format], format
			if tt.ends != "" {
				ending = strings.ToUpper(format)
			}
			file := filepath.Join(t.TempDir(), "cluster."+ending)
			if err := os.WriteFile(file, []byte(tt.save(string(src))), 0o600); err != nil {
				t.Fatal(err)
			}
			l, err := Load(Source{File: file})
			switch {
			case message != "":
				if err == nil || !strings.Contains(err.Error(), message) {
					t.Errorf("%s, %s: %v, want %q", format, tt.name, err, message)
				}
			case err != nil:
				t.Errorf("%s, %s: %v", format, tt.name, err)
			case !reflect.DeepEqual(l.Config, want):
				t.Errorf("%s, %s:\n got %+v\nwant %+v", format, tt.name, l.Config, want)
			}
		}
	}
}

func TestPastedYAMLIsExplained(t *testing.T) {
	for text, want := range map[string]string{
		"a: 1\n```": "code fence", "a:\n\tb: 1": "indented with a tab", "a: x\u00a0y\nb:\u00a02": "no-break space",
	} {
		if line, cause := PastedCause(text); line != 2 || !strings.Contains(cause, want) {
			t.Errorf("%q: line %d: %s", text, line, cause)
		}
	}
	if _, _, err := loadNamedText(t, "c.yaml", "log:\n  level:\u00a0info\n"); err == nil || !strings.Contains(err.Error(), "no-break space") {
		t.Errorf("the only key of a block: %v", err)
	}
}
