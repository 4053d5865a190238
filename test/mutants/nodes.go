package main

const nodesTests = "cmd/internal/node/agent"

// nodesMutants are faults in the moves of members between nodes.
var nodesMutants = []mutant{
	{
		name: "move-lowers-the-voters", what: "a move removes a voter while another one is missing",
		file: "cmd/internal/node/agent/mover.go", is: "if !slices.Contains(actual, name) {", becomes: "if len(actual) == 0 {",
		pkg: nodesTests, test: "TestAMoveKeepsTheOldMemberWhileAnotherVoterIsMissing",
	},
	{
		name: "move-deletes-a-voter", what: "a node deletes a member that its broker group has not removed yet",
		file: "internal/nodes/layout/advance.go", is: "case m.Phase == Removing && o.step(*m).Done:", becomes: "case m.Phase == Removing:",
		pkg: nodesTests, test: "TestADeadNodeIsRemovedAndCleansUpWhenItReturns",
	},
	{
		name: "move-trusts-an-earlier-phase", what: "the report that the new member votes counts as the removal of the old one",
		file: "internal/nodes/layout/report.go", is: "s.Move == m {", becomes: "s.Move.ID == m.ID {",
		pkg: nodesTests, test: "TestASingleMemberMoves",
	},
	{
		name: "move-is-cancelled-too-late", what: "a cancellation turns against the new member after the old one was removed",
		file: "internal/nodes/layout/command.go", is: `m.To != "" && m.Phase != Removing {`, becomes: `m.To != "" {`,
		pkg: nodesTests, test: "TestACancelledMoveLeavesTheOldMember",
	},
	{
		name: "layout-is-not-cached", what: "a node needs the catalog to restart",
		file: "cmd/internal/node/agent/agent.go", is: "a.options.Dir, layout.FileName, l.Encode())", becomes: `a.options.Dir, "other", l.Encode())`,
		pkg: nodesTests, test: "TestANodeRestartsWithoutTheCatalog",
	},
	{
		name: "tenant-moves-members", what: "a user with rights on the cluster adds a node without being a super user",
		file: "broker/internal/nodes/handler.go", is: `nodes of the cluster"); err != nil {`, becomes: `nodes of the cluster"); false {`,
		pkg: nodesTests, test: "TestOnlySuperUsersChangeTheLayout",
	},
	{
		name: "member-returns-while-it-is-deleted", what: "a member moves back to a node that is about to delete its data",
		file: "internal/nodes/layout/advance.go", is: "o.Reports[m.To].Applied < former.Removed:", becomes: "false:",
		pkg: "internal/nodes/layout", test: "TestAMemberReturnsOnlyAfterItsOldDataIsDeleted",
	},
	{
		name: "move-deletes-recovered-data", what: "a node deletes restored or recovered data because an earlier member was removed",
		file: "cmd/internal/node/agent/members.go", is: `(stored != "" && stored != lineage) {`, becomes: `stored == "none" {`,
		pkg: nodesTests, test: "TestRecoveredDataOfARemovedMemberIsKept",
	},
	{
		name: "move-trusts-a-lost-member", what: "the old member is removed although the new one has lost its disk",
		file: "internal/nodes/layout/advance.go", is: ` && (m.To == "" || o.step(*m).Done):`, becomes: ":",
		pkg: nodesTests, test: "TestTheOldMemberStaysUntilALostNewOneIsReplaced",
	},
	{
		name: "plan-ignores-zones", what: "a new member goes to the emptiest node, whatever its zone",
		file: "internal/nodes/layout/plan.go", is: "cmp.Or(p.closeness(others, a)-p.closeness(others, b), ", becomes: "cmp.Or(",
		pkg: "internal/nodes/layout", test: "TestZonesComeBeforeEvenNumbers",
	},
}
