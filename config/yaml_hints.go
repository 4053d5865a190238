package config

import (
	"regexp"
	"strings"
)

// yamlRewrites turn the HCL in a hint into YAML, in this order. RocketMQ's keys have capital letters, and stay as they
// are.
var yamlRewrites = []struct {
	hcl  *regexp.Regexp
	yaml string
}{
	{regexp.MustCompile(`^write .*, or in YAML `), "write "},
	{regexp.MustCompile(`peer ("\w+") \{\n  raft +=(.*)\n  client =(.*)\n\}`), "peer:\n  - id: $1\n    raft:$2\n    client:$3"},
	{regexp.MustCompile(`broker ("[\w-]+") \{ … \}`), "broker: [{ name: $1, … }]"},
	{regexp.MustCompile(`the label of broker "NAME"`), "the name of a broker item"},
	{regexp.MustCompile(`one peer "ID" block`), "one peer item"},
	{regexp.MustCompile(`\b([a-z_]+) \{ … \}`), "$1: { … }"},
	{regexp.MustCompile(`\b([a-z_]+) = `), "$1: "},
}

// hintInYAML returns a hint, which is written for HCL, as the author of a YAML file needs it.
func hintInYAML(hint string) string {
	if !strings.ContainsAny(hint, "={") {
		return hint
	}
	for _, r := range yamlRewrites {
		hint = r.hcl.ReplaceAllString(hint, r.yaml)
	}
	return hint
}
