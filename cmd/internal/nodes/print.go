package nodes

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

func printNodes(w io.Writer, nodes []layout.NodeStatus) {
	rows := [][]string{{"NODE", "HOST", "ZONE", "STATE", "LEADERS", "MEMBERS", "NOTE"}}
	for _, n := range nodes {
		state := "up"
		if !n.Up {
			state = "down"
		}
		if n.State == layout.Leaving {
			state += ", leaving"
		}
		rows = append(rows, []string{n.Name, n.Host, command.OrDash(n.Zone), state, strconv.Itoa(len(n.Leads)),
			command.OrDash(strings.Join(n.Groups, ",")), command.OrDash(n.Problem)})
	}
	command.Table(w, rows)
}

func printMoves(w io.Writer, moves []layout.MoveStatus) {
	if len(moves) == 0 {
		fmt.Fprintln(w, "no moves")
		return
	}
	rows := [][]string{{"GROUP", "FROM", "TO", "PHASE", "LEFT", "WAITING"}}
	for _, m := range moves {
		rows = append(rows, []string{m.Group, origin(m), destination(m), string(m.Phase), command.RoundSize(m.BytesLeft), command.OrDash(m.Waiting)})
	}
	command.Table(w, rows)
}

func origin(m layout.MoveStatus) string { return cmp.Or(m.From, "("+string(m.Kind)+")") }

func destination(m layout.MoveStatus) string {
	if m.Kind != "" {
		return cmp.Or(m.To, "(remove)")
	}
	return cmp.Or(m.To, "(cancelled)")
}

// repeatAfter is how often the line of a move that is still copying is printed again.
const repeatAfter = 10 * time.Second

// progress remembers what was last printed about each move.
type progress map[string]printed

type printed struct {
	text string
	at   time.Time
}

// update prints a line for each move whose phase or reason for waiting has changed.
func (p progress) update(w io.Writer, moves []layout.MoveStatus) {
	for _, m := range moves {
		name, text := fmt.Sprintf("%s %s -> %s", m.Group, origin(m), destination(m)), strings.TrimSuffix(fmt.Sprintf("%s: %s", m.Phase, m.Waiting), ": ")
		last, known := p[name]
		if last.text == text && (m.Phase != layout.Copying || time.Since(last.at) < repeatAfter) {
			continue
		}
		p[name] = (printed{text, time.Now()})
		if !known && m.Phase == layout.Queued {
			continue // the table has it
		}
		if m.Phase == layout.Copying {
			text += fmt.Sprintf(" (%s left)", command.RoundSize(m.BytesLeft))
		}
		fmt.Fprintf(w, "%s: %s; moves left: %d\n", name, text, len(moves))
	}
}
