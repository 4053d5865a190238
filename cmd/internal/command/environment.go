package command

import (
	"context"
	"io"
	"net"
	"os"
	"strings"
)

// Environment is what the commands see of the process they run in.
type Environment struct {
	Args           []string // with the program's name
	Environ        []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Dial connects to NameServers and brokers. Nil: as Environ says.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// ThisProcess is the environment of this process.
func ThisProcess() Environment {
	return Environment{Args: os.Args, Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
}

// EnvValue is the last value of a variable, "" if it is not set.
func EnvValue(environ []string, name string) string {
	value := ""
	for _, entry := range environ {
		if v, ok := strings.CutPrefix(entry, name+"="); ok {
			value = v
		}
	}
	return value
}
