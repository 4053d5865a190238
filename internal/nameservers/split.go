package nameservers

import (
	"slices"
	"strings"
	"unicode"
)

// Split returns the addresses in lists. RocketMQ separates them by ";"; commas, white space, line ends and their
// full-width forms do as well. Quotes that a shell or an environment file has left are no part of an address, nor is
// the "http://" that some consoles show before it.
func Split(lists ...string) []string {
	var out []string
	for _, list := range lists {
		for _, addr := range strings.FieldsFunc(list, separates) {
			if rest, ok := strings.CutPrefix(addr, "http://"); ok {
				addr = strings.TrimSuffix(rest, "/")
			}
			if addr != "" && !slices.Contains(out, addr) {
				out = append(out, addr)
			}
		}
	}
	return out
}

func separates(r rune) bool {
	return unicode.IsSpace(r) || strings.ContainsRune(`;,；，"'`, r) || r == '\uFEFF'
}
