package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// containerUser is the one of the Dockerfile.
const containerUser = 10911

// image makes an OCI archive with an image for each architecture. What it runs, and as whom, is what the Dockerfile
// says.
func (r *release) image(stages []stage) error {
	dockerfile, err := os.ReadFile(filepath.Join(r.source, "deploy/Dockerfile"))
	if err != nil {
		return err
	}
	settings, err := imageSettings(string(dockerfile))
	if err != nil {
		return err
	}
	settings.Labels = map[string]string{
		"org.opencontainers.image.title":    "raftmq",
		"org.opencontainers.image.version":  r.version,
		"org.opencontainers.image.revision": r.commit,
		"org.opencontainers.image.licenses": "Apache-2.0",
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, s := range stages {
		img, err := r.imageOf(s, settings)
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: img, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: s.arch}}})
	}
	dir := filepath.Join(r.work, "image")
	path, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	names := map[string]string{ // what podman and docker call it when they load the archive
		"org.opencontainers.image.ref.name": "raftmq:" + r.version,
		"io.containerd.image.name":          "docker.io/library/raftmq:" + r.version,
	}
	if err := path.AppendIndex(index, layout.WithAnnotations(names)); err != nil {
		return err
	}
	entries, err := tree(dir, ".")
	if err != nil {
		return err
	}
	var all bytes.Buffer
	if err := writeTar(&all, r.time, entries); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.files, fmt.Sprintf("raftmq_%s_image.tar", r.version)), all.Bytes(), 0o644)
}

// imageOf has one layer: the program, the licences and an empty /data of the user.
func (r *release) imageOf(s stage, settings v1.Config) (v1.Image, error) {
	entries := []entry{{name: "data/", mode: 0o755, owner: containerUser}}
	for _, name := range []string{"raftmq", "LICENSE", "LICENSES-OF-PARTS"} {
		data, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry{name: name, mode: 0o644, data: data})
	}
	entries[1].mode = 0o755
	var files bytes.Buffer
	if err := writeTar(&files, r.time, entries); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	img, err := mutate.AppendLayers(base, layer)
	if err != nil {
		return nil, err
	}
	config, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	config.OS, config.Architecture, config.Created, config.Config = "linux", s.arch, v1.Time{Time: r.time}, settings
	return mutate.ConfigFile(img, config)
}

// imageSettings reads the last stage of a Dockerfile.
func imageSettings(dockerfile string) (v1.Config, error) {
	var c v1.Config
	last := dockerfile[strings.LastIndex(dockerfile, "\nFROM ")+1:]
	for line := range strings.Lines(last) {
		word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		var err error
		switch word {
		case "", "FROM", "COPY":
		case "USER":
			c.User = rest
		case "ENV":
			c.Env = append(c.Env, rest)
		case "VOLUME":
			c.Volumes = map[string]struct{}{rest: {}}
		case "EXPOSE":
			c.ExposedPorts = map[string]struct{}{}
			for _, port := range strings.Fields(rest) {
				c.ExposedPorts[port+"/tcp"] = struct{}{}
			}
		case "ENTRYPOINT":
			err = json.Unmarshal([]byte(rest), &c.Entrypoint)
		case "CMD":
			err = json.Unmarshal([]byte(rest), &c.Cmd)
		default:
			err = fmt.Errorf("unknown instruction")
		}
		if err != nil {
			return c, fmt.Errorf("deploy/Dockerfile: %s: %w", strings.TrimSpace(line), err)
		}
	}
	return c, nil
}
