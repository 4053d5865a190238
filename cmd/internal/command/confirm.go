package command

import (
	"bufio"
	"fmt"
	"io"
	"strings"
)

// Confirm asks a question that only "y" or "yes" answers. The answer is no if the question, or a plan that the command
// has printed before it, could not be written.
func Confirm(in io.Reader, out io.Writer, question string) bool {
	fmt.Fprintf(out, "%s [y/N] ", question)
	if s, ok := out.(*stream); ok && s.all.err() != nil {
		fmt.Fprintln(out)
		return false
	}
	line, _ := bufio.NewReader(io.LimitReader(in, 4096)).ReadString('\n')
	if line == "" {
		fmt.Fprintln(out) // nobody pressed return
	}
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}
