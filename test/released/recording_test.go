package released

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyAdditionsCanBeRecorded(t *testing.T) {
	const (
		golden   = fileHeader + "list --all: bool\nlist: NAME | SIZE\nlist: NAME | SIZE | AGE\n"
		addition = "Record them with: the command"
	)
	// recording takes golden lines; those named "list" are table headers.
	recording := func(lines string) *Recording {
		var r Recording
		for line := range strings.SplitSeq(lines, "\n") {
			if name, value, _ := strings.Cut(line, ": "); name == "list" {
				r.AddTable(name, strings.Split(value, " | "))
			} else {
				r.Add(name, value)
			}
		}
		return &r
	}
	const flag, short, long = "list --all: bool\n", "list: NAME | SIZE\n", "list: NAME | SIZE | AGE"
	for _, c := range []struct{ name, now, want string }{
		{"an unchanged interface passes", flag + short + long, ""},
		{"a new entry is an addition", flag + "list --wide: bool\n" + short + long, addition},
		{"a column at the end is an addition", flag + short + long + " | OWNER", addition},
		{"a missing entry is a removal", short + long, "removed: list --all: bool"},
		{"an addition does not hide a removal", "list --any: bool\n" + short + long, "removed: list --all: bool"},
		{"another value is a change", "list --all: int\n" + short + long, "changed: list --all\n    was: bool\n    now: int"},
		{"only tables may grow", "list --all: bool | int\n" + short + long, "changed: list --all"},
		{"a column in the middle is a change", flag + short + "list: NAME | SIZE | OWNER | AGE", "was: NAME | SIZE | AGE"},
		{"a longer name of the last column is a change", flag + short + long + " IN DAYS", "changed: list"},
		{"a recorded longer table does not replace a shorter one", flag + long, "removed: list: NAME | SIZE"},
		{"one new table does not replace two", flag + long + " | OWNER", "changed: list"},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "golden.txt")
			if err := os.WriteFile(file, []byte(golden), 0o644); err != nil {
				t.Fatal(err)
			}
			check := func(update bool, want, wantFile string) {
				t.Helper()
				err := recording(c.now).Check(file, update, "the command")
				if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
					t.Errorf("update=%t: got %v, want %q", update, err, want)
				}
				if got, err := os.ReadFile(file); err != nil || string(got) != wantFile {
					t.Errorf("update=%t: the file is %q (%v), want %q", update, got, err, wantFile)
				}
			}
			check(false, c.want, golden)
			if c.want != addition {
				check(true, c.want, golden)
				return
			}
			check(true, "", fileHeader+c.now+"\n")
			check(false, "", fileHeader+c.now+"\n")
		})
	}
}
