package cluster

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
)

// statusRow is an element of the JSON output of raftmq cluster status.
type statusRow struct {
	console.NodeMember
	AddressHolders []string `json:"address_holders,omitempty"` // the nodes that hold the floating address of its node
}

func statusRows(f *console.Nodes, members []console.NodeMember) []statusRow {
	rows := make([]statusRow, len(members))
	for i, m := range members {
		rows[i] = statusRow{m, f.HoldersOf(m.Node)}
	}
	return rows
}

// printFloating prints a second table if the cluster has floating addresses.
func printFloating(out io.Writer, all []console.FloatingAddress) {
	if len(all) == 0 {
		return
	}
	rows := [][]string{{"FLOATING ADDRESS", "NODE", "HELD BY"}}
	for _, a := range all {
		rows = append(rows, []string{a.Address, a.Owner, cmp.Or(strings.Join(a.Holders, ", "), "nobody")})
	}
	fmt.Fprintln(out)
	command.Table(out, rows)
}
