package main

// coldReadMutants make the tiers give different answers, or let a failure of the object store move a consumer.
var coldReadMutants = []mutant{
	{
		name: "range-without-archive", what: "a queue begins where the log begins, although the archive has more",
		file: "broker/state/query_archive.go", is: "first = min(first, s.FirstArchived(k))", becomes: "_ = s.FirstArchived(k)",
		pkg: "test/tier", test: "TestBothTiersGiveTheSameAnswers",
	},
	{
		name: "archived-by-time-late", what: "a search by time skips the archived message that was stored at that very time",
		file: "internal/tier/view.go", is: "cmp.Compare(row[messageStoreTime], time), 1)", becomes: "cmp.Compare(row[messageStoreTime], time), -1)",
		pkg: "test/tier", test: "TestBothTiersGiveTheSameAnswers",
	},
	{
		name: "archived-offset-unshifted", what: "a message that is found in the archive by position carries its ordinal as its queue offset",
		file: "broker/state/query_message.go", is: "m.Ordinal+rd.state.Origin(m.Queue)", becomes: "m.Ordinal",
		pkg: "test/tier", test: "TestArchivedMessagesHaveShiftedOffsetsAfterARestore",
	},
	{
		name: "archived-unchecked", what: "archived bytes are returned whatever their checksum",
		file: "internal/tier/page.go", is: "sha256.Sum256(b) != r.checksum {", becomes: "false {",
		pkg: "internal/tier", test: "TestVerifyNamesEveryDamagedObject",
	},
	{
		name: "outage-is-a-gap", what: "consumers pass over archived messages while the object store is down",
		file: "broker/state/query_archive.go", is: "\t}\n\treturn true, err\n", becomes: "\tcase errors.Is(err, tier.ErrUnavailable):\n\t\treturn true, &GivenUpError{Next: local.Min + s.Origin(k)}\n\t}\n\treturn true, err\n",
		pkg: "test/tier", test: "TestInitialOffsetWaitsForTheStore",
	},
	{
		name: "outage-moves-pull", what: "a pull that the object store cannot serve is sent to the next offset",
		file: "broker/internal/pull/archive.go", is: "next:   q.from,", becomes: "next: q.from + 1,",
		pkg: "test/tier", test: "TestColdPullKeepsItsOffsetDuringAnOutage",
	},
	{
		name: "outage-loses-dead-letter", what: "a message that cannot be read from the archive is settled without a dead letter",
		file: "broker/internal/lease/dead_letters.go", is: "case err != nil && !lost:", becomes: "case err != nil && lost:",
		pkg: "test/tier", test: "TestLeasedMessagesLeaveTheLogAndAreRedeliveredAndDeadLetteredFromTheArchive",
	},
	{
		name: "outage-decides-initial-offset", what: "a new consumer group starts at the end of a queue because the object store is down",
		file: "broker/internal/offsets/initial.go", is: "\tif tier.IsReadFailure(err) {", becomes: "\tif tier.IsMiss(err) {",
		pkg: "test/tier", test: "TestInitialOffsetWaitsForTheStore",
	},
}
