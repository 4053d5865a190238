package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// containerUser is the one of the Dockerfile.
const containerUser = 10911

// plainImage makes the image that has only the program, and an empty /data of its user.
func (r *release) plainImage(stages []stage) error {
	return r.image("raftmq", "deploy/Dockerfile", stages, func(string) ([]entry, error) {
		return []entry{{name: "data/", mode: 0o755, owner: containerUser}}, nil
	})
}

// image makes an OCI archive with an image for each architecture. What it runs, and as whom, is what the Dockerfile
// says. base returns its files other than the program and the licences.
func (r *release) image(name, dockerfile string, stages []stage, base func(arch string) ([]entry, error)) error {
	text, err := os.ReadFile(filepath.Join(r.source, dockerfile))
	if err != nil {
		return err
	}
	settings, err := imageSettings(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", dockerfile, err)
	}
	settings.Labels = map[string]string{
		"org.opencontainers.image.title":    name,
		"org.opencontainers.image.version":  r.version,
		"org.opencontainers.image.revision": r.commit,
		"org.opencontainers.image.licenses": "Apache-2.0",
	}

	index := mutate.IndexMediaType(empty.Index, types.DockerManifestList) // Podman reads the health check only from Docker's types
	var forDocker []dockerManifest
	for _, s := range stages {
		entries, err := base(s.arch)
		if err != nil {
			return err
		}
		img, err := r.imageOf(s, settings, entries)
		if err != nil {
			return err
		}
		listed, err := dockerManifestOf(img, name+":"+r.version, s.arch, len(forDocker) == 0)
		if err != nil {
			return err
		}
		forDocker = append(forDocker, listed)
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add:        img,
			Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: s.arch}},
		})
	}

	dir := filepath.Join(r.work, name+"_image")
	path, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	names := map[string]string{ // what podman and docker call it when they load the archive
		"org.opencontainers.image.ref.name": name + ":" + r.version,
		"io.containerd.image.name":          "docker.io/library/" + name + ":" + r.version,
	}
	if err := path.AppendIndex(index, layout.WithAnnotations(names)); err != nil {
		return err
	}

	entries, err := tree(dir, ".")
	if err != nil {
		return err
	}
	manifest, err := json.Marshal(forDocker)
	if err != nil {
		return err
	}
	entries = append(entries, entry{name: "manifest.json", mode: 0o644, data: manifest})

	var all bytes.Buffer
	if err := writeTar(&all, r.time, entries); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.files, fmt.Sprintf("%s_%s_image.tar", name, r.version)), all.Bytes(), 0o644)
}

// dockerManifest is an item of manifest.json, which docker load reads unless the engine has the containerd image store.
type dockerManifest struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// dockerManifestOf lists an image under the tag TAG-ARCH. Such an engine has one image for each tag, so only the first
// architecture gets the plain tag too.
func dockerManifestOf(img v1.Image, tag, arch string, isFirst bool) (dockerManifest, error) {
	m, err := img.Manifest()
	if err != nil {
		return dockerManifest{}, err
	}
	blob := func(h v1.Hash) string { return "blobs/" + h.Algorithm + "/" + h.Hex }
	listed := dockerManifest{Config: blob(m.Config.Digest), RepoTags: []string{tag + "-" + arch}}
	if isFirst {
		listed.RepoTags = append(listed.RepoTags, tag)
	}
	for _, layer := range m.Layers {
		listed.Layers = append(listed.Layers, blob(layer.Digest))
	}
	return listed, nil
}

// imageOf has one layer: the entries, the program and the licences.
func (r *release) imageOf(s stage, settings v1.Config, entries []entry) (v1.Image, error) {
	program := len(entries)
	for _, name := range []string{"raftmq", "LICENSE", "LICENSES-OF-PARTS"} {
		data, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry{name: name, mode: 0o644, data: data})
	}
	entries[program].mode = 0o755

	var files bytes.Buffer
	if err := writeTar(&files, r.time, entries); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.DockerLayer))
	if err != nil {
		return nil, err
	}

	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.DockerManifestSchema2), types.DockerConfigJSON)
	img, err := mutate.AppendLayers(base, layer)
	if err != nil {
		return nil, err
	}

	config, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	config.OS = "linux"
	config.Architecture = s.arch
	config.Created = v1.Time{Time: r.time}
	config.Config = settings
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
		case "WORKDIR":
			c.WorkingDir = rest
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
		case "HEALTHCHECK":
			c.Healthcheck, err = healthcheck(rest)
		case "CMD":
			err = json.Unmarshal([]byte(rest), &c.Cmd)
		default:
			err = fmt.Errorf("unknown instruction")
		}
		if err != nil {
			return c, fmt.Errorf("%s: %w", strings.TrimSpace(line), err)
		}
	}
	return c, nil
}

// healthcheck reads the options and the command of a HEALTHCHECK instruction.
func healthcheck(text string) (*v1.HealthConfig, error) {
	var h v1.HealthConfig
	options, command, _ := strings.Cut(text, "CMD ")
	durations := map[string]*time.Duration{"--interval": &h.Interval, "--start-period": &h.StartPeriod}
	for _, option := range strings.Fields(options) {
		name, value, _ := strings.Cut(option, "=")
		d, err := time.ParseDuration(value)
		if err != nil || durations[name] == nil {
			return nil, fmt.Errorf("unknown option %s", option)
		}
		*durations[name] = d
	}
	err := json.Unmarshal([]byte(command), &h.Test)
	h.Test = append([]string{"CMD"}, h.Test...)
	return &h, err
}
