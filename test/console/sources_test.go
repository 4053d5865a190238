package console

import (
	"bytes"
	"compress/gzip"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// The types are those of the API's description, the sources pass the type checker and the linter, and the committed
// bundle is what they build. The test works on a copy.
func TestBundleMatchesSources(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("npm"); err != nil {
		harness.Missing(t, err)
	}
	sources, copied := filepath.Join("..", "..", "console", "web"), filepath.Join(t.TempDir(), "web")
	if err := os.Mkdir(copied, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{".npmrc", "package.json", "package-lock.json", "tsconfig.json", "biome.jsonc", "src",
		"generate-types.mjs", "../openapi.json"} {
		if out, err := exec.Command("cp", "-r", filepath.Join(sources, name), filepath.Join(copied, name)).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	steps := [][]string{{"ci", "--no-audit", "--no-fund", "--prefer-offline", "--fetch-retries=5"}, {"run", "types"}, {"run", "check"}, {"run", "build"}}
	if modules, ok := installedModules(sources); ok {
		if err := os.Symlink(modules, filepath.Join(copied, "node_modules")); err != nil {
			t.Fatal(err)
		}
		steps = steps[1:]
	}
	for _, args := range steps {
		c := exec.Command("npm", args...)
		c.Dir = copied
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("npm %q: %v: %s", args, err, out)
		}
	}
	if !maps.Equal(contents(t, filepath.Join(sources, "src")), contents(t, filepath.Join(copied, "src"))) {
		t.Error("console/web/src/types.ts differs from console/openapi.json: run make console and commit the result")
	}
	assets := filepath.Join("dist", "assets") // console/web/dist/index.html is not generated
	if !maps.Equal(contents(t, filepath.Join(sources, assets)), contents(t, filepath.Join(copied, assets))) {
		t.Error("console/web/dist/assets differs from what the sources build: run make console and commit the result")
	}
}

// The console stays small enough to load quickly through a tunnel.
func TestBundleIsSmall(t *testing.T) {
	t.Parallel()
	const bytesMax = 300 << 10
	var compressed bytes.Buffer
	for _, text := range contents(t, filepath.Join("..", "..", "console", "web", "dist")) {
		w := gzip.NewWriter(&compressed)
		w.Write([]byte(text)) // a buffer returns no errors
		w.Close()
	}
	if compressed.Len() > bytesMax {
		t.Errorf("the bundle has %d bytes compressed, more than %d", compressed.Len(), bytesMax)
	}
}

// installedModules returns the node_modules of a directory if it has the versions that package.json pins. That saves
// the slow "npm ci".
func installedModules(dir string) (path string, ok bool) {
	list := exec.Command("npm", "ls")
	list.Dir = dir
	path, err := filepath.Abs(filepath.Join(dir, "node_modules"))
	return path, err == nil && list.Run() == nil
}

// contents returns the files below a directory by their relative names.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
