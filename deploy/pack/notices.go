package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// licenceFile are the names of files that have to go with a program that contains the module.
var licenceFile = regexp.MustCompile(`(?i)^(licen[sc]e|copying|notice|copyright|patents)`)

// notices are the licences of the Go modules in the program and of Go itself, each below the name and version of its
// module.
func (r *release) notices(goos, arch string) ([]byte, error) {
	const module = `{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}|{{.Dir}}{{end}}{{end}}`
	list, err := r.output("env", "GOOS="+goos, "GOARCH="+arch, "CGO_ENABLED=0", "go", "list", "-deps", "-f", module, "./cmd/raftmq")
	if err != nil {
		return nil, err
	}
	root, err := r.output("go", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	modules := append(strings.Split(list, "\n"), "The Go standard library|"+root)
	slices.Sort(modules)
	var all bytes.Buffer
	fmt.Fprintf(&all, "raftmq contains these Go modules. The source of each version is at its path.\n")
	for _, m := range slices.Compact(modules) {
		name, dir, ok := strings.Cut(m, "|")
		if !ok {
			continue // a package of raftmq or of the standard library
		}
		found, err := appendLicences(&all, name, dir)
		if err != nil {
			return nil, err
		}
		if !found && dir != root { // some distributions keep the licence of Go elsewhere
			return nil, fmt.Errorf("%s has no licence file in %s", name, dir)
		}
	}
	return all.Bytes(), nil
}

func appendLicences(all *bytes.Buffer, module, dir string) (found bool, err error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return false, err
	}
	for _, f := range files {
		if f.IsDir() || !licenceFile.MatchString(f.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return false, err
		}
		fmt.Fprintf(all, "\n%s\n%s, %s\n\n%s\n", strings.Repeat("=", 80), module, f.Name(), bytes.TrimSpace(text))
		found = true
	}
	return found, nil
}
