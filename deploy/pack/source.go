package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/Masterminds/semver/v3"
)

// release is what is packed, and where.
type release struct {
	version string    // a semantic version without a leading v
	commit  string    // "" outside of a clone; ends with -dirty if files differ from it
	time    time.Time // the time of the commit; each packed file gets it
	source  string    // the root of the repository
	work    string    // scratch
	files   string    // the finished files, in work
}

// newRelease reads version and commit of the source. SOURCE_DATE_EPOCH replaces the time of the commit.
func newRelease(version, work string) (*release, error) {
	source, err := filepath.Abs("../..")
	if err != nil {
		return nil, err
	}
	r := &release{source: source, work: work, files: filepath.Join(work, "files"), time: time.Unix(0, 0).UTC()}
	if err := os.Mkdir(r.files, 0o755); err != nil {
		return nil, err
	}

	if err := r.readCommit(); err != nil {
		return nil, err
	}
	if epoch := os.Getenv("SOURCE_DATE_EPOCH"); epoch != "" {
		if r.time, err = seconds(epoch); err != nil {
			return nil, fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
		}
	}

	if err := r.buildHost(); err != nil {
		return nil, err
	}
	if version == "" {
		if version, err = r.ownVersion(); err != nil {
			return nil, err
		}
	}
	parsed, err := semver.StrictNewVersion(strings.TrimPrefix(version, "v"))
	if err != nil {
		return nil, fmt.Errorf("version %q: write three numbers, such as 0.1.1 or 0.2.0-rc.1", version)
	}
	r.version = parsed.String()
	return r, nil
}

// readCommit reads commit and time of a clone. The source may also be a plain copy.
func (r *release) readCommit() error {
	if _, err := os.Stat(filepath.Join(r.source, ".git")); err != nil {
		return nil
	}
	last, err := r.output("git", "log", "-1", "--format=%H %ct")
	if err != nil {
		return err
	}
	changes, err := r.output("git", "status", "--porcelain")
	if err != nil {
		return err
	}
	hash, committed, _ := strings.Cut(last, " ")
	r.commit = hash[:12]
	if changes != "" {
		r.commit += "-dirty"
	}
	r.time, err = seconds(committed)
	return err
}

func seconds(text string) (time.Time, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("%q is no number of seconds since 1970", text)
	}
	return time.Unix(n, 0).UTC(), nil
}

// ownVersion asks the program.
func (r *release) ownVersion() (string, error) {
	text, err := r.output(r.host(), "version", "-o", "json")
	if err != nil {
		return "", err
	}
	var said struct{ Version string }
	err = json.Unmarshal([]byte(text), &said)
	return said.Version, err
}

// output runs a command in the root of the repository.
func (r *release) output(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = r.source, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", filepath.Base(name), strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}
