package released

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
)

const (
	nameSeparator   = ": "
	columnSeparator = " | "
	fileHeader      = "# Released interface. -update only adds to this file. Editing or deleting a line breaks users: say so in CHANGELOG.md.\n"
)

// Recording holds the entries of one interface as the program has them now. The zero value is empty and ready to use.
type Recording struct {
	lines map[string]bool // true for a table header, which may gain columns at its end
}

// Add adds an entry. The name must not contain ": ". Several entries may have the same name; identical entries count
// once.
func (r *Recording) Add(name, value string) { r.add(name, value, false) }

// AddTable adds the header of a table.
func (r *Recording) AddTable(name string, columns []string) {
	r.add(name, strings.Join(columns, columnSeparator), true)
}

func (r *Recording) add(name, value string, table bool) {
	if r.lines == nil {
		r.lines = map[string]bool{}
	}
	r.lines[name+nameSeparator+value] = table
}

// Check compares the recording with a golden file; a missing file counts as empty. The error names every entry that was
// removed or changed. If there are only additions, Check writes them to the file when update is set, and otherwise
// returns an error that lists them with updateCommand, the command that records them.
func (r *Recording) Check(file string, update bool, updateCommand string) error {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var recorded []string
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimRight(line, "\r\n"); line != "" && !strings.HasPrefix(line, "#") {
			recorded = append(recorded, line)
		}
	}
	broken, added := r.compare(recorded)
	switch {
	case len(broken) > 0:
		return fmt.Errorf("a released interface was removed or changed:\n  %s\nUsers depend on it: restore it, and add the new form beside it (a new column goes at the end).\n"+
			"-update does not accept this. If the break is intended, edit %s by hand and describe the break in CHANGELOG.md", strings.Join(broken, "\n  "), file)
	case len(added) == 0:
		return nil
	case !update:
		return fmt.Errorf("%s lacks these additions:\n  %s\nRecord them with: %s", file, strings.Join(added, "\n  "), updateCommand)
	}
	return os.WriteFile(file, []byte(fileHeader+strings.Join(slices.Sorted(maps.Keys(r.lines)), "\n")+"\n"), 0o644)
}

// compare describes the recorded lines that no longer hold, and returns the current lines that are not recorded.
func (r *Recording) compare(recorded []string) (broken, added []string) {
	unrecorded := maps.Clone(r.lines)
	var missing []string
	for _, line := range recorded {
		if _, ok := r.lines[line]; !ok {
			missing = append(missing, line)
		}
		delete(unrecorded, line)
	}
	added = slices.Sorted(maps.Keys(unrecorded))
	for _, line := range missing {
		extends := func(now string) bool { return unrecorded[now] && strings.HasPrefix(now, line+columnSeparator) }
		if i := slices.IndexFunc(added, extends); i >= 0 {
			delete(unrecorded, added[i]) // one new header stands for only one old header
			continue
		}
		name, was, _ := strings.Cut(line, nameSeparator)
		var values []string
		for _, now := range added {
			if value, ok := strings.CutPrefix(now, name+nameSeparator); ok {
				values = append(values, value)
			}
		}
		if len(values) == 0 {
			broken = append(broken, "removed: "+line)
		} else {
			broken = append(broken, fmt.Sprintf("changed: %s\n    was: %s\n    now: %s", name, was, strings.Join(values, "\n    now: ")))
		}
	}
	return broken, added
}
