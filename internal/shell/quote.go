package shell

import (
	"regexp"
	"runtime"
	"strings"
)

var (
	plainWord   = regexp.MustCompile(`^[\pL\pN_%+,./:@-][\pL\pN_%+,./:@=~-]*$`)
	windowsWord = regexp.MustCompile(`^[\pL\pN_+,./:@=~ \\|()&'-]+$`)
)

// Quote returns text as one word of a command, in quotes only if it needs them.
func Quote(text string) string {
	switch {
	case plainWord.MatchString(text):
		return text
	case runtime.GOOS == "windows" && windowsWord.MatchString(text): // cmd.exe knows no single quotes
		return `"` + text + `"`
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
