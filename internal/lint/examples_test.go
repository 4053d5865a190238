package lint

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// programBlock is a block of application code, with the file that a comment on the line above names.
	programBlock = regexp.MustCompile("(?ms)(?:^<!-- (examples/\\S+) -->\n)?^```(?:java|go|python|properties)\n(.*?)^```")
	// mavenArtifact is a dependency or a plugin of a pom.xml.
	mavenArtifact = regexp.MustCompile(`<artifactId>((?:rocketmq|maven)-[\w-]+)</artifactId>\s*<version>([^<]+)</version>`)
)

// TestManualQuotesTheExamples requires each block of application code to be consecutive lines of a file that
// test/compat/v5 or test/manual runs. TestTranslationsKeepInStep extends this to the Chinese pages.
func TestManualQuotesTheExamples(t *testing.T) {
	for page, blocksMin := range map[string]int{"docs/tutorial.md": 2, "docs/clients.md": 2, "examples/java/README.md": 3} {
		blocks := programBlock.FindAllStringSubmatch(readPage(t, page), -1)
		if len(blocks) < blocksMin {
			t.Errorf("%s has %d blocks of code, want at least %d", page, len(blocks), blocksMin)
		}
		for _, block := range blocks {
			switch file, excerpt := block[1], block[2]; {
			case file == "":
				t.Errorf("%s: the line above this code must be <!-- examples/FILE -->:\n%s", page, excerpt)
			case !containsExcerpt(readPage(t, file), excerpt):
				t.Errorf("%s: this code is not in %s:\n%s", page, file, excerpt)
			}
		}
	}
}

// containsExcerpt reports whether text has the lines of excerpt in a row, all indented by the same additional amount.
func containsExcerpt(text, excerpt string) bool {
	lines, want := slices.Collect(strings.Lines(text)), slices.Collect(strings.Lines(excerpt))
	for i := 0; len(want) > 0 && i+len(want) <= len(lines); i++ {
		indent, found := strings.CutSuffix(lines[i], want[0])
		same := func(line, quoted string) bool { return line == indent+quoted || (line == "\n" && quoted == "\n") }
		if found && strings.TrimSpace(indent) == "" && slices.EqualFunc(lines[i:i+len(want)], want, same) {
			return true
		}
	}
	return false
}

func TestContainsExcerpt(t *testing.T) {
	const text = "try:\n    a()\n\n    if b:\n        c()\n"
	for excerpt, want := range map[string]bool{
		text:                      true,
		"a()\n\nif b:\n    c()\n": true,
		"if b:\nc()\n":            false,
		"a()\nif b:\n":            false,
		"b:\n":                    false,
		"c()\nd()\n":              false,
		"":                        false,
	} {
		if got := containsExcerpt(text, excerpt); got != want {
			t.Errorf("containsExcerpt(%q) = %t, want %t", excerpt, got, want)
		}
	}
}

// TestExamplesUseTheTestedClients keeps the dependencies of the examples equal to those of the compatibility tests.
// TestExamples runs the examples with those tests' libraries, so a different version would be untested, or an
// additional download.
func TestExamplesUseTheTestedClients(t *testing.T) {
	for example, tested := range map[string]string{
		"go/go.mod":                    "go.mod",
		"go-grpc/go.mod":               "v5/go.mod",
		"python-grpc/requirements.txt": "v5/python/requirements.txt",
	} {
		want := strings.Split(readPage(t, filepath.Join("test/compat", tested)), "\n")
		for _, line := range strings.Split(readPage(t, filepath.Join("examples", example)), "\n") {
			if !strings.HasPrefix(line, "module ") && !slices.Contains(want, line) {
				t.Errorf("examples/%s has %q, but test/compat/%s does not", example, line, tested)
			}
		}
	}
	if pinned := readPage(t, "test/compat/v5/python/requirements.txt"); !strings.Contains(readPage(t, "examples/pytest/requirements.txt"), pinned) {
		t.Errorf("examples/pytest/requirements.txt does not have %q", pinned)
	}
	for example, tested := range map[string]string{"java": "java", "spring": "java/spring", "java-grpc": "v5/java"} {
		got, want := mavenVersions(t, filepath.Join("examples", example)), mavenVersions(t, filepath.Join("test/compat", tested))
		if extra := without(got, want); len(got) == 0 || len(extra) > 0 {
			t.Errorf("examples/%s uses %q, but test/compat/%s uses %q", example, got, tested, want)
		}
	}
}

// mavenVersions returns artifact:version for the clients and plugins of the pom.xml in dir, with properties resolved.
func mavenVersions(t *testing.T, dir string) (all []string) {
	t.Helper()
	pom := readPage(t, filepath.Join(dir, "pom.xml"))
	for _, m := range mavenArtifact.FindAllStringSubmatch(pom, -1) {
		version := m[2]
		if property, ok := strings.CutPrefix(version, "${"); ok {
			_, version, _ = strings.Cut(pom, "<"+strings.TrimSuffix(property, "}")+">")
			version, _, _ = strings.Cut(version, "<")
		}
		all = append(all, m[1]+":"+version)
	}
	return all
}
