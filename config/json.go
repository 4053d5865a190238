package config

import (
	"encoding/json"
	"regexp"
	"strings"
)

// jsonEscape matches a surrogate pair, or the first two characters of another escape.
var jsonEscape = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|\\.`)

// jsonAsYAML rewrites the escapes of a JSON text that the YAML parser lacks. It returns any other text as it is.
func jsonAsYAML(src string) string {
	if !strings.Contains(src, `\`) || !json.Valid([]byte(src)) {
		return src
	}
	return jsonEscape.ReplaceAllStringFunc(src, func(escape string) string {
		if escape == `\/` || len(escape) > 2 {
			_ = json.Unmarshal([]byte(`"`+escape+`"`), &escape) // it is valid
		}
		return escape
	})
}
