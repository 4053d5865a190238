package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestLicencesOfPartsComeFromTheCache lists the parts of this test while no server answers. Two builds would differ by
// what one of them was not told.
func TestLicencesOfPartsComeFromTheCache(t *testing.T) {
	if out, err := exec.Command("go", "mod", "download").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	others := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/github.com/raftmq/") { // what is packed itself is in no cache
			t.Errorf("asked for %s", r.URL)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer others.Close()
	t.Setenv("GOPROXY", others.URL)
	t.Setenv("GOSUMDB", "sum.golang.org "+others.URL)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	s, r := stage{os: "linux", arch: "amd64", dir: t.TempDir()}, &release{version: "1.2.3", files: t.TempDir()}
	if err := os.Symlink(self, s.program()); err != nil {
		t.Fatal(err)
	}
	if err := r.parts(s); err != nil {
		t.Fatal(err)
	}
	list, err := os.ReadFile(filepath.Join(r.files, "raftmq_1.2.3_linux_amd64.cdx.json"))
	if err != nil {
		t.Fatal(err)
	}
	_, part, _ := strings.Cut(string(list), `"name": "github.com/Masterminds/semver/v3"`)
	part, _, _ = strings.Cut(part, `"bom-ref"`)
	if !strings.Contains(part, `"MIT"`) {
		t.Errorf("a part without its licence: %s", part)
	}
}
