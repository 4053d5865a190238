package command

import (
	"fmt"
	"io"
	"strings"

	"github.com/raftmq/raftmq/internal/usertext"
)

// Confirm asks a question that only "y" or "yes" answers. The answer is no if the question, or a plan that the command
// has printed before it, could not be written.
func Confirm(in io.Reader, out io.Writer, question string) bool {
	fmt.Fprintf(out, "%s [y/N] ", question)
	if s, ok := out.(*stream); ok && s.all.err() != nil {
		fmt.Fprintln(out)
		return false
	}
	line, _ := usertext.FirstLine(in, 4096) // what cannot be read is no consent
	if line == "" {
		fmt.Fprintln(out) // nobody pressed return
	}
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}
