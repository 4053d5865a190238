package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	version := flag.String("version", "", "`VERSION` of the packages; that of the source if empty")
	arches := flag.String("arch", "amd64 arm64", "`ARCHITECTURES`, as Go names them")
	desktop := flag.String("desktop", strings.Join(desktopPlatforms, " "), "macOS and Windows `PLATFORMS` that get an archive; none if empty")
	out := flag.String("out", "../../dist", "`DIRECTORY` for the files")
	rocketMQ := flag.Bool("rocketmq-image", false, "also make the image for RocketMQ's compose files, which needs Debian's archive")
	flag.Parse()
	if err := run(*version, strings.Fields(*arches), strings.Fields(*desktop), *rocketMQ, *out); err != nil {
		fmt.Fprintln(os.Stderr, "packages:", err)
		os.Exit(1)
	}
}

// run makes everything in a scratch directory, and moves it to out when all of it is there.
func run(version string, arches, desktop []string, rocketMQ bool, out string) error {
	if len(arches) == 0 {
		return fmt.Errorf("no architecture: write -arch amd64, arm64 or both")
	}
	if err := checkDesktop(desktop); err != nil {
		return err
	}
	out, err := filepath.Abs(out)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "raftmq-packages-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	r, err := newRelease(version, work)
	if err != nil {
		return err
	}
	var stages []stage
	for _, arch := range arches {
		s, err := r.stage("linux", arch)
		if err != nil {
			return err
		}
		for _, pack := range []func(stage) error{r.archive, r.systemPackages, r.parts} {
			if err := pack(s); err != nil {
				return fmt.Errorf("%s: %w", arch, err)
			}
		}
		stages = append(stages, s)
	}
	for _, platform := range desktop {
		if err := r.desktop(platform); err != nil {
			return fmt.Errorf("%s: %w", platform, err)
		}
	}
	if err := r.plainImage(stages); err != nil {
		return fmt.Errorf("image: %w", err)
	}
	if !rocketMQ {
		fmt.Fprintln(os.Stderr, "packages: the image raftmq-rocketmq is left out; see ROCKETMQ_IMAGE in the Makefile")
	} else if err := r.rocketMQImage(stages); err != nil {
		return fmt.Errorf("image raftmq-rocketmq, which ROCKETMQ_IMAGE= leaves out: %w", err)
	}
	if err := r.chart(); err != nil {
		return fmt.Errorf("chart: %w", err)
	}
	if err := r.checksums(); err != nil {
		return err
	}
	return r.publish(out)
}
