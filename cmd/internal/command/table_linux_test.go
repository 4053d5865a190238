package command

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// openTerminal returns both ends of a new pseudo-terminal.
func openTerminal(width uint16) (screen, terminal *os.File, err error) {
	if screen, err = os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		return nil, nil, err
	}
	fd := int(screen.Fd())
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		return nil, nil, err
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Col: width}); err != nil {
		return nil, nil, err
	}
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	if err != nil {
		return nil, nil, err
	}
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_WRONLY|unix.O_NOCTTY, 0)
	return screen, terminal, err
}

func TestOnlyATerminalGetsAFittedTable(t *testing.T) {
	const whole, narrow = "NODE  ADMIN\nn0    10.0.0.1:8082\n", "NODE\nn0\n(-o wide shows all columns)\n"
	terminal := func(width uint16) func() (r, w *os.File, err error) {
		return func() (r, w *os.File, err error) { return openTerminal(width) }
	}
	for _, c := range []struct {
		name       string
		open       func() (r, w *os.File, err error)
		args, want string
	}{
		{"a narrow terminal", terminal(18), "", narrow},
		{"a terminal with room", terminal(19), "", whole},
		{"a terminal of unknown width", terminal(0), "", whole},
		{"-o wide", terminal(18), "-o wide", whole},
		{"the last -o counts", terminal(18), "-o wide -o table", narrow},
		{"a pipe", os.Pipe, "", whole},
		{"a pipe with -o wide", os.Pipe, "-o wide", whole},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, w, err := c.open()
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			var output Output
			cmd := &cobra.Command{RunE: func(cmd *cobra.Command, _ []string) error {
				return output.Print(cmd, nil, func() { Table(cmd.OutOrStdout(), [][]string{{"NODE", "ADMIN"}, {"n0", "10.0.0.1:8082"}}, "ADMIN") })
			}}
			output.Add(cmd)
			err = Execute(t.Context(), cmd, Environment{Args: strings.Fields("raftmq " + c.args), Stdout: w, Stderr: io.Discard})
			w.Close()
			printed, _ := io.ReadAll(r) // a closed terminal ends with EIO
			if got := strings.ReplaceAll(string(printed), "\r", ""); err != nil || got != c.want {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}
