package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
)

// versionPackage has the variables that a build sets.
const versionPackage = "github.com/raftmq/raftmq/internal/release"

// build compiles the program. What a build could take from this machine is set: Go reads its own settings where a
// variable is empty.
func (r *release) build(goos, goarch, file string) error {
	flags := "-s -w -buildid= -X " + versionPackage + ".commit=" + r.commit
	if r.version != "" {
		flags += " -X " + versionPackage + ".version=" + r.version
	}
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags", flags, "-o", file, "./cmd/raftmq")
	cmd.Dir = r.source
	cmd.Stdout = os.Stderr
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "GOAMD64=v1", "GOARM64=v8.0", "GOFLAGS=-trimpath", "GOEXPERIMENT=", "CGO_ENABLED=0")
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("go build for %s/%s: %w", goos, goarch, err)
	}
	return nil
}

// host is the program for this machine, which says its version and writes the completions.
func (r *release) host() string { return filepath.Join(r.work, "raftmq") }

func (r *release) buildHost() error { return r.build(runtime.GOOS, runtime.GOARCH, r.host()) }
