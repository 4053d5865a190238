package main

const catalogTests = "test/catalog"

// catalogMutants are faults of the cluster catalog.
var catalogMutants = []mutant{
	{
		name: "revision-ahead-of-its-records", what: "a broker group that crashes during a large sync takes it for complete",
		file: "broker/internal/catalog/apply.go", is: "catalogserver.NextBatch(rest); len(rest) == 0 {", becomes: "catalogserver.NextBatch(rest); true {",
		pkg: catalogTests, test: "TestALargeCatalogIsCopiedInBoundedEntries",
	},
	{
		name: "deleted-users-stay", what: "a broker group copies the deletion of a user without applying it",
		file: "broker/internal/catalog/apply.go", is: "\t\t\ttexts[rec.Name] = rec.Value\n",
		becomes: "\t\t\ttexts[rec.Name] = cmp.Or(rec.Value, u.state.Access().Texts[rec.Name])\n",
		pkg:     catalogTests, test: "TestAGroupThatWasDownCatchesUp",
	},
	{
		name: "collected-tombstones-are-missed", what: "a broker group that was down for long keeps what was deleted",
		file: "broker/internal/catalogserver/server.go", is: "revision == 0 || revision < p.Horizon", becomes: "revision == 0",
		pkg: catalogTests, test: "TestAGroupThatMissedCollectedTombstonesCatchesUp",
	},
	{
		name: "catalog-replaces-automatic-topics", what: "updating a topic that was created on first use deletes its messages",
		file: "broker/internal/catalog/apply.go", is: "held != nil && held.Created != rec.Created &&", becomes: "(held == nil || held.Created != rec.Created) &&",
		pkg: catalogTests, test: "TestTheCatalogDeletesOnlyWhatItCreated",
	},
	{
		name: "restored-topic-is-deleted-again", what: "the catalog deletes a topic that was restored from a backup",
		file: "broker/internal/catalog/apply.go", is: "from.Lineage != to.Lineage || ", becomes: "",
		pkg: catalogTests, test: "TestARecoveredGroupKeepsADeletedTopicButNoRevokedUser",
	},
	{
		name: "late-subscription-skips-messages", what: "a subscription that arrives after its topic has grown does not cover the new queues",
		file: "broker/internal/catalog/apply.go", is: "placed.Created > since)", becomes: "placed.Created > max(since, rec.Revision))",
		pkg: catalogTests, test: "TestASubscribedConsumerGroupReadsLaterQueuesFromTheStart",
	},
	{
		name: "admin-change-on-stale-data", what: "a broker group that is behind calls a user deleted because it does not know it",
		file: "broker/member.go", is: "\t\tif rule.ChangesCatalog {", becomes: "\t\tif false {",
		pkg: catalogTests, test: "TestOnlyAdminChangesNeedTheCatalog",
	},
	{
		name: "concurrent-rules-overwrite", what: "changes of rules in two broker groups overwrite each other",
		file: "broker/internal/catalogserver/write.go", is: "if slices.ContainsFunc(records, isAccess) {", becomes: "if false {",
		pkg: catalogTests, test: "TestConcurrentChangesOfRulesAreAllKept",
	},
	{
		name: "new-group-serves-early", what: "a new broker group serves before it has the cluster's users",
		file: "broker/internal/dispatch/dispatch.go", is: "if m.Joining() && ", becomes: "if false && ",
		pkg: catalogTests, test: "TestANewGroupWaitsForTheCatalog",
	},
	{
		name: "returning-group-serves-early", what: "a broker group that returns from an outage serves before it has synced with the catalog",
		file: "broker/leader.go", is: "time.Since(l.lastLed) >= outageMin && ", becomes: "false && ",
		pkg: catalogTests, test: "TestAReturningGroupSyncsBeforeItsFirstRequest",
	},
	{
		name: "new-group-registers-early", what: "the followers of a new broker group register before it has the catalog",
		file: "broker/internal/registrar/register.go", is: " || g.Joining() {", becomes: " {",
		pkg: catalogTests, test: "TestANewGroupWaitsForTheCatalog",
	},
	{
		name: "recovered-catalog-is-followed", what: "a catalog that has lost changes issues their revisions again",
		file: "broker/internal/catalogserver/server.go", is: "p.Lineage == s.node.Lineage() && ", becomes: "",
		pkg: catalogTests, test: "TestALostCatalogIsNotFollowedUntilItIsAdopted",
	},
	{
		name: "forgetful-catalog-is-followed", what: "a catalog that has lost a topic deletes its messages at the next update",
		file: "broker/internal/catalog/change.go", is: "rec.Created = held.Created", becomes: "rec.Created = 0",
		pkg: catalogTests, test: "TestACatalogThatLostChangesDeletesNoTopic",
	},
	{
		name: "no-users-between-entries", what: "a broker group allows every request in the middle of a large sync",
		file: "broker/internal/catalog/apply.go", is: "\tcatalogserver.UserFirst(records)\n", becomes: "",
		pkg: catalogTests, test: "TestUsersAreReplacedWithoutAMomentOfNone",
	},
	{
		name: "merge-deletes-topics", what: "a broker group whose lost changes are merged loses the messages of its new topics",
		file: "broker/internal/catalog/apply.go", is: " || fetched.KeepTopics", becomes: "",
		pkg: catalogTests, test: "TestTheChangesOfLatecomersAreMerged",
	},
	{
		name: "merge-revives-users", what: "a user whose password was changed after a restore stays, although a late copy has revoked it",
		file: "broker/internal/catalogserver/merge.go", is: "case ours.Revoked != theirs.Revoked:", becomes: "case false:",
		pkg: catalogTests, test: "TestTheChangesOfLatecomersAreMerged",
	},
}
