package console

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// What is part of the binary is what the sources of the pages make.
func TestPagesAreMadeOfTheirSources(t *testing.T) {
	if _, err := exec.LookPath("npm"); err != nil {
		t.Skip("there is no npm")
	}
	sources, work := filepath.Join("..", "..", "console", "web"), t.TempDir()
	for _, name := range []string{"package.json", "package-lock.json", "tsconfig.json", "src", "dist"} {
		if out, err := exec.Command("cp", "-r", filepath.Join(sources, name), work).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	for _, args := range [][]string{{"ci", "--no-audit", "--no-fund", "--fetch-retries=5"}, {"run", "build"}} {
		c := exec.Command("npm", args...)
		c.Dir = work
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("npm %q: %v: %s", args, err, out)
		}
	}
	err := fs.WalkDir(os.DirFS(work), "dist", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		made, err := os.ReadFile(filepath.Join(work, name))
		if err != nil {
			return err
		}
		if kept, err := os.ReadFile(filepath.Join(sources, name)); err != nil || string(kept) != string(made) {
			t.Errorf("%s is not what its sources make: make console", name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
