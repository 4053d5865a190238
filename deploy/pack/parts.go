package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/CycloneDX/cyclonedx-go"
	"github.com/CycloneDX/cyclonedx-gomod/pkg/generate/bin"
	"github.com/CycloneDX/cyclonedx-gomod/pkg/licensedetect/local"
	"github.com/rs/zerolog"
)

// parts writes the software bill of materials: the Go modules that the program names as its own, with versions,
// checksums and licences.
func (r *release) parts(s stage) error {
	// Go would have the checksum database confirm each module once more, and a module without an answer would have no
	// licence here. They are in Go's cache, as the program was built of them, and it has their sums.
	defer os.Setenv("GOSUMDB", os.Getenv("GOSUMDB")) // empty is as good as unset
	os.Setenv("GOSUMDB", "off")
	quiet := zerolog.Nop()
	generator, err := bin.NewGenerator(s.program(), bin.WithVersionOverride("v"+r.version), bin.WithIncludeStdlib(true),
		bin.WithLicenseDetector(local.NewDetector(quiet)), bin.WithLogger(quiet))
	if err != nil {
		return err
	}
	bom, err := generator.Generate()
	if err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(r.files, fmt.Sprintf("raftmq_%s_%s_%s.cdx.json", r.version, s.os, s.arch)))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := cyclonedx.NewBOMEncoder(f, cyclonedx.BOMFileFormatJSON).SetPretty(true).Encode(bom); err != nil {
		return err
	}
	return f.Close()
}
