package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// TestServiceLinksOfKubernetes: Kubernetes puts these into every container of a namespace that has a service named
// raftmq, and one named raftmq-namesrv.
func TestServiceLinksOfKubernetes(t *testing.T) {
	links := `RAFTMQ_SERVICE_HOST=10.96.7.1
RAFTMQ_SERVICE_PORT=10911
RAFTMQ_SERVICE_PORT_CLIENT=10911
RAFTMQ_PORT=tcp://10.96.7.1:10911
RAFTMQ_PORT_10911_TCP=tcp://10.96.7.1:10911
RAFTMQ_PORT_10911_TCP_PROTO=tcp
RAFTMQ_PORT_10911_TCP_PORT=10911
RAFTMQ_PORT_10911_TCP_ADDR=10.96.7.1
RAFTMQ_NAMESRV_SERVICE_HOST=10.96.7.2
RAFTMQ_NAMESRV_SERVICE_PORT=9876
RAFTMQ_NAMESRV_PORT=tcp://10.96.7.2:9876
RAFTMQ_NAMESRV_PORT_9876_TCP=tcp://10.96.7.2:9876
RAFTMQ_NODE=n1`
	if l := load(t, Source{File: "testdata/three-node.hcl", Env: strings.Split(links, "\n")}); l.Node != "n1" {
		t.Errorf("node %q, want n1", l.Node)
	}
	for _, mistake := range []string{"RAFTMQ_PORT=10911", "RAFTMQ_NAMESRV_PORT=9876", "RAFTMQ_SERVICE=x"} {
		if _, err := Load(Source{Env: []string{mistake}}); err == nil {
			t.Errorf("%s: accepted", mistake)
		}
	}
}

// TestEveryDocumentedVariableLoads finds each RAFTMQ_ name in the docs, scripts and programs. It must be a setting or
// be known to the loader.
func TestEveryDocumentedVariableLoads(t *testing.T) {
	name, found := regexp.MustCompile(`\bRAFTMQ_[A-Z0-9_]*[A-Z0-9]\b`), map[string]string{}
	skipped := []string{".git", "node_modules", "testdata", "test", "dist", "bin"}
	read := []string{".go", ".md", ".txt", ".sh", ".yaml", ".tpl", ".hcl", ".env", ".service", ".ts", ".tsx", ""}
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, entry.Name()):
			return filepath.SkipDir
		case !entry.Type().IsRegular() || strings.HasSuffix(path, "_test.go") || !slices.Contains(read, filepath.Ext(path)):
			return nil
		}
		text, err := os.ReadFile(path)
		if utf8.Valid(text) { // not a program that was built here
			for _, variable := range name.FindAllString(string(text), -1) {
				found[variable] = path
			}
		}
		return err
	})
	if err != nil || found["RAFTMQ_TLS_CA"] == "" {
		t.Fatalf("found %v: %v", found, err)
	}
	for variable, path := range found {
		if _, err := Load(Source{Env: []string{variable + "=x"}}); err != nil && strings.Contains(err.Error(), "no such setting") {
			t.Errorf("%s names %s, which stops a configuration from loading; add it to commandVariables", path, variable)
		}
	}
}
