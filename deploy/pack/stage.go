package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// stage is what archive, packages and image of one platform have in common.
type stage struct {
	os   string
	arch string
	dir  string

	manual []string // its files, relative to dir
}

func (s stage) program() string {
	if s.os == "windows" {
		return filepath.Join(s.dir, "raftmq.exe")
	}
	return filepath.Join(s.dir, "raftmq")
}

// stage builds the program and puts the manual, licences, completions and examples beside it; except for Windows also
// man pages, and for Linux units and monitoring files.
func (r *release) stage(goos, arch string) (stage, error) {
	s := stage{os: goos, arch: arch, dir: filepath.Join(r.work, goos+"_"+arch)}
	copies := map[string]string{"LICENSE": ".", "deploy/*.hcl": "examples", "deploy/*.yaml": "examples"}
	if goos == "linux" {
		copies["deploy/*.service"], copies["deploy/monitoring/*"] = "systemd", "monitoring"
		copies["deploy/floating.conf"] = "examples"
	}
	completions := map[string]string{"bash": "raftmq", "zsh": "_raftmq", "fish": "raftmq.fish"}
	if goos == "windows" {
		completions = map[string]string{"bash": "raftmq", "powershell": "raftmq.ps1"}
	}
	for _, dir := range append(slices.Collect(maps.Values(copies)), "completions") {
		if err := os.MkdirAll(filepath.Join(s.dir, dir), 0o755); err != nil {
			return s, err
		}
	}

	if err := r.build(goos, arch, s.program()); err != nil {
		return s, err
	}
	for shell, name := range completions {
		text, err := r.output(r.host(), "completion", shell)
		if err != nil {
			return s, err
		}
		if err := os.WriteFile(filepath.Join(s.dir, "completions", name), []byte(text+"\n"), 0o644); err != nil {
			return s, err
		}
	}

	for pattern, dir := range copies {
		if err := r.copy(pattern, filepath.Join(s.dir, dir)); err != nil {
			return s, err
		}
	}
	var err error
	if s.manual, err = r.copyManual(s.dir); err != nil {
		return s, err
	}
	if goos != "windows" {
		if err := r.manPages(filepath.Join(s.dir, "man", "man1")); err != nil {
			return s, err
		}
	}

	notices, err := r.notices(goos, arch)
	if err != nil {
		return s, err
	}
	return s, os.WriteFile(filepath.Join(s.dir, "LICENSES-OF-PARTS"), notices, 0o644)
}

// manPages writes the man pages into dir, compressed as Debian and RPM systems expect them.
func (r *release) manPages(dir string) error {
	if _, err := r.output(r.host(), "generate", "man", dir); err != nil {
		return err
	}
	pages, err := filepath.Glob(filepath.Join(dir, "*.1"))
	if err != nil {
		return err
	}
	for _, name := range pages {
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		var packed bytes.Buffer
		z, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid
		_, err = z.Write(text)
		if err := errors.Join(err, z.Close(), os.WriteFile(name+".gz", packed.Bytes(), 0o644), os.Remove(name)); err != nil {
			return err
		}
	}
	return nil
}

// copy copies the files of the repository that match the pattern.
func (r *release) copy(pattern, dir string) error {
	names, err := filepath.Glob(filepath.Join(r.source, pattern))
	if err != nil {
		return err
	}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), data, 0o644); err != nil {
			return err
		}
	}
	return nil
}
