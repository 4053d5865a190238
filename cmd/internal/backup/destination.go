package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// checkDestination refuses a name that stands for a directory which does not exist, as when a volume is not mounted.
// Another new name without an extension is taken for a file, and the user is told so.
func checkDestination(name string, stderr io.Writer) error {
	if _, err := os.Stat(name); name == "" || name == stdio || !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if namesDirectory(name) {
		return fmt.Errorf("directory %s does not exist; create or mount it, or name a file such as %s.tar", name, filepath.Clean(name))
	}
	if filepath.Ext(name) == "" {
		fmt.Fprintf(stderr, "%s is not an existing directory, so the backup is written to a file of that name\n", name)
	}
	return nil
}

// namesDirectory reports whether a name can hardly mean a file: it ends with a slash, or it has no extension and lies
// directly below / or ends in "backups".
func namesDirectory(name string) bool {
	if os.IsPathSeparator(name[len(name)-1]) {
		return true
	}
	return filepath.Ext(name) == "" && (filepath.Dir(name) == string(filepath.Separator) || strings.HasSuffix(strings.ToLower(name), "backups"))
}

// fileFor is the file that is meant: what the user named, or one in the directory that they named.
func fileFor(name, group string, now time.Time) string {
	st, err := os.Stat(name)
	isDir := err == nil && st.IsDir()
	if name == stdio || (name != "" && !isDir) {
		return name
	}
	return filepath.Join(name, filepath.Base(group)+"-"+now.UTC().Format("20060102T150405Z")+".tar")
}
