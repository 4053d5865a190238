package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goreleaser/nfpm/v2/files"
)

// docDir is where the system packages install the manual.
const docDir = "/usr/share/doc/raftmq"

var (
	// manualPatterns match the pages, and the pictures, examples and deployment files that they link to.
	manualPatterns = []string{"*.md", "docs", "examples", "deploy/*.md", "deploy/*.hcl", "deploy/*.yaml", "deploy/chart/values.yaml", "deploy/monitoring"}
	// Running an example leaves files behind. These two lists keep them out, so that the packages are reproducible.
	manualExtensions = []string{".md", ".png", ".svg", ".hcl", ".yaml", ".go", ".mod", ".sum", ".java", ".xml", ".properties", ".py", ".txt"}
	generatedDirs    = []string{"target", ".venv", ".pytest_cache", "raftmq-data", "raftmq-dev"}
)

// manualFiles returns the paths of the manual's files, relative to the root of the repository.
func manualFiles(repository fs.FS) (names []string, err error) {
	collect := func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(generatedDirs, d.Name()):
			return fs.SkipDir
		case !d.IsDir() && slices.Contains(manualExtensions, path.Ext(name)):
			names = append(names, name)
		}
		return nil
	}
	for _, pattern := range manualPatterns {
		matches, _ := fs.Glob(repository, pattern) // the patterns are valid
		for _, match := range matches {
			if err := fs.WalkDir(repository, match, collect); err != nil {
				return nil, err
			}
		}
	}
	return names, nil
}

// copyManual copies the manual into dir. The files keep their paths, so that the links between them work.
func (r *release) copyManual(dir string) (names []string, err error) {
	if names, err = manualFiles(os.DirFS(r.source)); err != nil {
		return nil, err
	}
	for _, name := range names {
		target := filepath.Join(dir, path.Dir(name))
		if err := os.MkdirAll(target, 0o755); err != nil {
			return nil, err
		}
		if err := r.copy(name, target); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// withManual adds the stage's manual to the contents of the system packages. It also lists the directories for rpm,
// which removes no others.
func withManual(contents files.Contents, s stage) files.Contents {
	listed := map[string]bool{}
	for _, c := range contents {
		listed[c.Destination] = true
	}
	for _, name := range s.manual {
		target := path.Join(docDir, name)
		contents = append(contents, &files.Content{
			Source:      filepath.Join(s.dir, name),
			Destination: target,
			FileInfo:    &files.ContentFileInfo{Mode: 0o644},
		})
		for dir := path.Dir(target); strings.HasPrefix(dir, docDir) && !listed[dir]; dir = path.Dir(dir) {
			listed[dir] = true
			contents = append(contents, &files.Content{
				Destination: dir,
				Type:        files.TypeDir,
				Packager:    "rpm",
				FileInfo:    &files.ContentFileInfo{Mode: 0o755},
			})
		}
	}
	return contents
}
