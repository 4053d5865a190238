package declare

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// progress is a bar on standard error. A terminal gets one line that is redrawn, and a log gets a line now and then.
// Work that is done quickly shows none.
type progress struct {
	out      io.Writer
	terminal bool
	label    string
	total    int

	mu    sync.Mutex
	done  int
	drawn time.Time
	width int // the width of the line on the terminal
}

func newProgress(cmd *cobra.Command, label string, total int) *progress {
	return &progress{
		out:      cmd.ErrOrStderr(),
		terminal: command.IsTerminal(cmd.ErrOrStderr()),
		label:    label,
		total:    total,
		drawn:    time.Now(),
	}
}

func (p *progress) add(n int) {
	const cells = 30
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done += n
	if since := time.Since(p.drawn); since < 100*time.Millisecond || (!p.terminal && since < 2*time.Second) {
		return
	}
	line := fmt.Sprintf("%s [%-*s] %d/%d", p.label, cells, strings.Repeat("=", cells*p.done/p.total), p.done, p.total)
	p.drawn = time.Now()
	if p.terminal {
		p.width = len(line)
		fmt.Fprint(p.out, "\r", line)
	} else {
		fmt.Fprintln(p.out, line)
	}
}

// clear removes the bar from a terminal, after the last call of add.
func (p *progress) clear() {
	if p.width > 0 {
		fmt.Fprintf(p.out, "\r%*s\r", p.width, "")
	}
}
