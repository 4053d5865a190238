package main

// lightStateMutants break the light queues of the replicated state.
var lightStateMutants = []mutant{
	{
		name: "light-offsets-go-back", what: "a light queue that expired and returns issues its old offsets again",
		file: "broker/state/light/apply.go", is: "if h.end() > t.floor {", becomes: "if h.end() < 0 {",
		pkg: "broker/state/light", test: "TestTableAgainstModel",
	},
	{
		name: "light-late-message-expires", what: "a message that arrives after the decision to expire its light queue is lost",
		file: "broker/state/light/apply.go", is: " && one.offset == h.end()", becomes: "",
		pkg: "broker/state/light", test: "TestUseAfterTheDecisionPreventsExpiry",
	},
	{
		name: "light-late-commit-expires", what: "a light queue expires although it was read after the decision",
		file: "broker/state/light/apply.go", is: " && one.lastUse == h.lastUse", becomes: "",
		pkg: "broker/state/light", test: "TestUseAfterTheDecisionPreventsExpiry",
	},
	{
		name: "light-order-passed", what: "an ordered pop gets a message ahead of one that is not acknowledged",
		file: "broker/state/light/apply.go", is: "case take.Ordered && !slices.Equal(", becomes: "case false && !slices.Equal(",
		pkg: "broker/state/light", test: "TestTableAgainstModel",
	},
	{
		name: "light-leased-twice", what: "a message is leased again during its invisibility timeout",
		file: "broker/state/light/consumer.go", is: "return l.End <= groupTime ||", becomes: "return l.End <= groupTime+50 ||",
		pkg: "broker/state/light", test: "TestTableAgainstModel",
	},
	{
		name: "light-take-skips", what: "a pop that was planned before an offset reset skips messages",
		file: "broker/state/light/apply.go", is: "take.From != c.Next ||", becomes: "take.From < c.Next ||",
		pkg: "broker/state/light", test: "TestTableAgainstModel",
	},
	{
		name: "light-old-fence", what: "the receipt of an earlier delivery acknowledges a message",
		file: "broker/state/light/apply.go", is: "l != nil && l.Fence == d.Fence &&", becomes: "l != nil &&",
		pkg: "broker/state/light", test: "TestTableAgainstModel",
	},
	{
		name: "light-unread-trimmed", what: "a full table drops references that a consumer has gone back to",
		file: "broker/state/light/apply.go", is: "min(one.offset, read)", becomes: "max(one.offset, read)",
		pkg: "broker/state/light", test: "TestFullTableMakesRoomWithoutLosingUnreadMessages",
	},
	{
		name: "light-other-parent", what: "a message is listed in the light queue of another topic",
		file: "broker/state/light/dispatch.go", is: "h.parent != parent && h.parent != 0 && !t.isOrphan(&h)", becomes: "h.parent == 1<<31",
		pkg: "broker/state/light", test: "TestLimitsRefuseWholeMessagesButNotAdmittedOnes",
	},
	{
		name: "light-id-by-history", what: "the id of a new light queue depends on whether the member has restarted",
		file: "broker/state/light/index.go", is: "n.freeFrom = min(n.freeFrom, int(id/64))", becomes: "",
		pkg: "broker/state/light", test: "TestIDsDoNotDependOnRestarts",
	},
	{
		name: "light-page-stays", what: "a checkpoint keeps the record of a page whose first key has changed",
		file: "broker/state/light/pages.go", is: "put(p.stored, nil)", becomes: "_ = p",
		pkg: "broker/state/light", test: "TestPagesAgainstMap",
	},
	{
		name: "light-restore-skips", what: "after a restore, light queues issue the offsets of the lost log again",
		file: "broker/state/numbering.go", is: "lightOf(m).Renumber(step.base)", becomes: "",
		pkg: "broker/state", test: "TestLightReadersSkipNothingAfterARestore",
	},
	{
		name: "light-unreadable-passed", what: "a pop passes over a message that this member merely cannot read now",
		file: "broker/state/light.go", is: "at < s.NextReadable(k, at, err)", becomes: "at <= s.NextReadable(k, at, err)",
		pkg: "broker/state", test: "TestStoppedMemberDoesNotPassOverLightMessages",
	},
}
