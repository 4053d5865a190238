package state

import (
	"fmt"

	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// What a feature replicates is declared in files of its own, which nothing else names: its commands with
// registerCommands, and the table that they change with registerTable. The lists in docs/format/state.md are generated
// from both.

// commandSpec declares one kind of command and the function that applies it. That function must be deterministic
// (design D16).
type commandSpec struct {
	kind  Kind
	name  string
	level uint32 // the feature level from which it may be proposed; 0 is any
	apply func(m *machine, e entry, payload []byte, r *raftlog.Result)

	// priority says how much of the disk reserve the command may use. It must be at least Consuming. Commands that copy a
	// message are Essential, because they release the log that the original holds; the leader checks the room for each.
	priority diskspace.Priority
	// serves reports whether the command is for the consumers that hold the oldest log, which raises its priority to
	// Unblocking. It is nil if the command names no consumer group.
	serves func(payload []byte, h logHolder) bool

	payload   string // the fields of which it consists
	onlyIf    string // its precondition
	otherwise string // the result if that does not hold
}

// commandSpecs has the kinds by number; highestLevel is that of the newest.
var (
	commandSpecs [256]*commandSpec
	highestLevel uint32 = 1
)

func registerCommands(all ...commandSpec) {
	for _, e := range all {
		if commandSpecs[e.kind] != nil {
			panic(fmt.Sprintf("BUG: kind %d is that of %s and of %s", e.kind, commandSpecs[e.kind].name, e.name))
		}
		if e.priority < diskspace.Consuming {
			panic(fmt.Sprintf("BUG: command %s has no disk priority", e.name))
		}
		commandSpecs[e.kind] = &e
		highestLevel = max(highestLevel, e.level)
	}
}

// stateTable is one table of the state, in memory. It is changed by one goroutine at a time, and read under machine.mu.
type stateTable interface {
	// restore takes a record. It reports false if that does not decode.
	restore(key, value reader) (ok bool)
	records(add func(key string, value []byte))
}

// tableSpec describes a table. Its number is part of the formats.
type tableSpec struct {
	table      uint8
	name       string
	key, value string
	empty      func() stateTable // nil for those that machine has fields for
}

// tableSpecs has the tables by number; tableLast is the highest.
var (
	tableSpecs [256]*tableSpec
	tableLast  uint8
)

func describeTables(all ...tableSpec) {
	for _, c := range all {
		if tableSpecs[c.table] != nil {
			panic(fmt.Sprintf("BUG: table %d is that of %s and of %s", c.table, tableSpecs[c.table].name, c.name))
		}
		tableSpecs[c.table] = &c
		tableLast = max(tableLast, c.table)
	}
}

// registerTable adds a table to every machine and returns its accessor. empty creates the table without records.
func registerTable[P stateTable](c tableSpec, empty func() P) (of func(m *machine) P) {
	c.empty = func() stateTable { return empty() }
	describeTables(c)
	return func(m *machine) P { return m.tables[c.table].(P) }
}

// gatherer is a table whose records change too often to be encoded each time. gather encodes the changed records when a
// checkpoint is frozen.
type gatherer interface{ gather(m *machine) }

func (m *machine) gather() {
	for _, p := range m.tables {
		if g, ok := p.(gatherer); ok {
			g.gather(m)
		}
	}
}

func newStateTables() []stateTable {
	parts := make([]stateTable, tableLast+1)
	for table, c := range tableSpecs[:len(parts)] {
		if c != nil && c.empty != nil {
			parts[table] = c.empty()
		}
	}
	return parts
}
