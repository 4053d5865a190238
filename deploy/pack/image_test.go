package main

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// TestTheImageIsThatOfTheDockerfile: whoever builds with docker gets the same settings.
func TestTheImageIsThatOfTheDockerfile(t *testing.T) {
	text, err := os.ReadFile("../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	c, err := imageSettings(string(text))
	if err != nil {
		t.Fatal(err)
	}
	_, volume := c.Volumes["/data"]
	_, port := c.ExposedPorts["10911/tcp"]
	if !slices.Equal(c.Entrypoint, []string{"/raftmq"}) || c.Cmd[0] != "server" || c.User != "10911:10911" || !volume || !port {
		t.Errorf("%+v", c)
	}
	if h := c.Healthcheck; h == nil || !slices.Equal(h.Test, []string{"CMD", "/raftmq", "healthcheck"}) || h.Interval == 0 {
		t.Errorf("health check: %+v", h)
	}
	if _, err := imageSettings("FROM a\nFROM b\nHEALTHCHECK NONE\n"); err == nil || !strings.Contains(err.Error(), "HEALTHCHECK") {
		t.Errorf("an instruction that is not understood: %v", err)
	}
}

func TestTheRocketMQImageFindsItsEntryPoint(t *testing.T) {
	text, err := os.ReadFile("../rocketmq/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	c, err := imageSettings(string(text))
	if err != nil || strings.Contains(strings.Join(c.Env, ""), "$") { // only docker would expand it
		t.Fatalf("%+v, %v", c, err)
	}
	root := t.TempDir()
	if out, err := exec.Command("sh", "../rocketmq/install.sh", filepath.Join(root, rocketMQHome), "/raftmq").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	entries, err := rootEntries(os.DirFS(root))
	if err != nil {
		t.Fatal(err)
	}
	at := map[string]entry{}
	for _, e := range entries {
		at[path.Join("/", e.name)] = e
	}
	if at[path.Join(c.WorkingDir, c.Entrypoint[0])].mode != 0o755 || at[path.Join(c.WorkingDir, "../libexec/mqbroker")].link != "/raftmq" ||
		at["/home/rocketmq/store"].owner != rocketMQUser || at["/home"].owner != 0 {
		t.Errorf("%+v\n%+v", c, entries)
	}
}

// Docker without the containerd image store reads only manifest.json, and Podman finds a health check only under
// Docker's media types.
func TestEveryEngineCanLoadTheImage(t *testing.T) {
	r := &release{source: "../..", work: t.TempDir(), files: t.TempDir(), version: "1.0.0"}
	var stages []stage
	for _, arch := range []string{"amd64", "arm64"} {
		s := stage{os: "linux", arch: arch, dir: t.TempDir()}
		for _, file := range []string{"raftmq", "LICENSE", "LICENSES-OF-PARTS"} {
			if err := os.WriteFile(filepath.Join(s.dir, file), []byte(arch), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		stages = append(stages, s)
	}
	if err := r.plainImage(stages); err != nil {
		t.Fatal(err)
	}
	for text, arch := range map[string]string{"raftmq:1.0.0": "amd64", "raftmq:1.0.0-amd64": "amd64", "raftmq:1.0.0-arm64": "arm64"} {
		tag, _ := name.NewTag(text)
		img, err := tarball.ImageFromPath(filepath.Join(r.files, "raftmq_1.0.0_image.tar"), &tag)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := img.ConfigFile(); err != nil || c.Architecture != arch || c.Config.Healthcheck == nil {
			t.Errorf("%s: %+v, %v", tag, c, err)
		}
	}
	index, err := os.ReadFile(filepath.Join(r.work, "raftmq_image", "index.json"))
	if err != nil || !strings.Contains(string(index), string(types.DockerManifestList)) {
		t.Errorf("index.json: %s, %v", index, err)
	}
}
