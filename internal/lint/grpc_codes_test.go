package lint

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// With authentication, brokers refuse a request of the gRPC proxy unless auth.GRPCCodes lists it.
func TestBrokersAcceptEveryRequestOfTheProxy(t *testing.T) {
	source, err := os.ReadFile("../../broker/internal/auth/signature.go")
	if err != nil {
		t.Fatal(err)
	}
	accepted := string(regexp.MustCompile(`(?s)var GRPCCodes = .*?}`).Find(source))
	request, requests := regexp.MustCompile(`\bCommand\((\w+\.Code\w+),`), 0
	err = filepath.WalkDir("../../proxy", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, match := range request.FindAllStringSubmatch(string(text), -1) {
			requests++
			if !strings.Contains(accepted, match[1]+",") {
				t.Errorf("%s sends %s, which is not in GRPCCodes", path, match[1])
			}
		}
		return err
	})
	if err != nil || requests == 0 {
		t.Fatalf("%d requests found: %v", requests, err)
	}
}
