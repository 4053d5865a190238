package access

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/usertext"
)

const passwordBytesMax = 256 << 10

// password is where a new password comes from: a file, a person, or the standard input.
type password struct{ file string }

func (p *password) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.file, "password-file", "", "`FILE` that contains the password on a single line")
	cmd.MarkFlagFilename("password-file")
}

func (p *password) read(cmd *cobra.Command, env command.Environment, user string) (string, error) {
	if p.file != "" {
		secret, err := command.ReadSecret(p.file)
		if err != nil {
			return "", command.Usagef("--password-file: %w", err)
		}
		command.WarnOfPassword(cmd, p.file, secret)
		return secret, nil
	}
	if command.IsTerminal(env.Stdin) {
		return p.ask(cmd, env.Stdin.(*os.File), user)
	}
	line, err := usertext.FirstLine(env.Stdin, passwordBytesMax+1)
	if err != nil {
		return "", command.Usagef("the password on standard input: %w", err)
	}
	if len(line) > passwordBytesMax {
		return "", command.Usagef("the password on standard input is longer than %d KiB", passwordBytesMax>>10)
	}
	if line = strings.TrimRight(line, "\r\n"); line == "" {
		return "", command.Usagef("no password on standard input; provide it there, or use --password-file FILE")
	}
	command.WarnOfPassword(cmd, "standard input", line)
	return line, nil
}

// ask has a person type the password twice, unseen.
func (p *password) ask(cmd *cobra.Command, terminal *os.File, user string) (string, error) {
	var typed [2]string
	for i, question := range []string{"Password of " + user + ": ", "Repeat the password: "} {
		fmt.Fprint(cmd.ErrOrStderr(), question)
		b, err := term.ReadPassword(int(terminal.Fd()))
		fmt.Fprintln(cmd.ErrOrStderr())
		if err != nil {
			return "", err
		}
		typed[i] = string(b)
	}
	switch {
	case typed[0] != typed[1]:
		return "", command.Usagef("the two passwords differ")
	case typed[0] == "":
		return "", command.Usagef("the password is empty")
	}
	return typed[0], nil
}
