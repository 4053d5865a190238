package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

// RunProgram runs a program to its end and returns the beginning of its output. The output is a file: of a pipe the end
// would be that of every process which the program leaves behind, and such a process would die of writing to it later.
func RunProgram(ctx context.Context, words []string) (string, error) {
	file, err := os.CreateTemp("", "raftmq-bench-")
	if err != nil {
		return "", err
	}
	if os.Remove(file.Name()) != nil { // Windows removes it only after it is closed
		defer os.Remove(file.Name())
	}
	defer file.Close()
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdout, cmd.Stderr = file, file
	failed := cmd.Run()
	text, err := io.ReadAll(io.NewSectionReader(file, 0, 500))
	return strings.TrimSpace(string(text)), cmp.Or(failed, err)
}

// SplitWords splits a command at spaces that are not within quotes. There is no shell: nothing else has a meaning.
func SplitWords(line string) ([]string, error) {
	var words []string
	var word strings.Builder
	quote, inWord := rune(0), false
	for _, c := range line {
		switch {
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote, inWord = c, true
		case quote == 0 && c == ' ':
			if inWord {
				words = append(words, word.String())
			}
			word.Reset()
			inWord = false
		default:
			word.WriteRune(c)
			inWord = true
		}
	}
	if inWord {
		words = append(words, word.String())
	}
	if quote != 0 || len(words) == 0 {
		return nil, fmt.Errorf("command %q: it is empty, or a quote is not closed", line)
	}
	return words, nil
}
