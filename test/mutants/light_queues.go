package main

// lightQueueMutants list a message in the wrong light queues, show it to the wrong reader, or make a reader miss it.
var lightQueueMutants = []mutant{
	{
		name: "light-send-any-name", what: "a sender lists a message in a light queue for which it has no permission",
		file: "broker/internal/produce/light.go", is: "s.auth.May(d.r, rpc.TopicResource(name), access.Pub)",
		becomes: "s.auth.May(d.r, rpc.TopicResource(d.Topic.Name), access.Pub)",
		pkg:     "test/light", test: "TestTenantsOfLightQueues",
	},
	{
		name: "light-read-any-parent", what: "a client reads a light queue without permission for its parent topic",
		file: "broker/internal/lightqueue/queues.go", is: "return q, s.auth.May(r, rpc.TopicResource(q.Topic.Name), actions)", becomes: "return q, nil",
		pkg: "test/light", test: "TestTenantsOfLightQueues",
	},
	{
		name: "light-read-before-upgrade", what: "a member answers reads of a light queue while its broker group has a member of 0.6",
		file: "broker/internal/lightqueue/queues.go", is: "err != nil {\n\t\treturn q, err\n\t}\n\tif err := msginfo",
		becomes: "false {\n\t\treturn q, err\n\t}\n\tif err := msginfo",
		pkg:     "test/light", test: "TestLightQueuesWaitForTheUpgrade",
	},
	{
		name: "light-copy-listed", what: "a resent copy is listed in its light queues again",
		file: "broker/internal/produce/light.go", is: "dispatch := d.intent == publish", becomes: "dispatch := d.intent != retry",
		pkg: "test/light", test: "TestCopiesAreNotListedAgain",
	},
	{
		name: "light-release-unlisted", what: "a delayed message is not listed when it is released",
		file: "broker/internal/schedule/release.go", is: "ingest.NewRelease(r.state, topic, m)", becomes: "ingest.NewRecord(topic, m)",
		pkg: "test/light", test: "TestPendingMessagesAreListedWhenTheyAreReleased",
	},
	{
		name: "light-pending-unbounded", what: "delayed messages may create any number of light queues",
		file: "broker/internal/produce/light.go", is: "pending*pendingNamesMax >= int64(limit)", becomes: "pending < 0",
		pkg: "test/light", test: "TestPendingMessagesCannotCreateQueuesWithoutBound",
	},
	{
		name: "light-new-reader-at-end", what: "a consumer group whose offset has expired is told the end of the light queue",
		file: "broker/internal/lightqueue/handle_offset.go", is: "	return answerOffset(r, c.Offset())", becomes: "	if !started {\n		c.Next = h.State.LightRange(header.Topic).Max\n	}\n	return answerOffset(r, c.Offset())",
		pkg: "test/light", test: "TestIdleLightQueuesExpireUnlessAReaderHasUnreadMessages",
	},
	{
		name: "light-returning-pop-at-end", what: "a pop consumer whose offset has expired begins at the last message",
		file: "broker/internal/lightqueue/handle_pop.go", is: "h.State.LightRange(p.queue.Name).Min)", becomes: "h.State.LightRange(p.queue.Name).Max-1)",
		pkg: "test/light", test: "TestAPopConsumerSkipsNothingAfterItsLightQueueWasRemoved",
	},
	{
		name: "light-expire-unread", what: "an idle light queue expires with unread messages",
		file: "broker/internal/lightqueue/expiry.go", is: ":= lowest >= q.Next ||", becomes: ":= lowest >= q.First ||",
		pkg: "test/light", test: "TestIdleLightQueuesExpireUnlessAReaderHasUnreadMessages",
	},
	{
		name: "light-pop-unleased", what: "the lease of a popped message does not keep it from other pops",
		file: "broker/internal/lightqueue/handle_pop.go", is: "h.Now().UnixMilli()), lease.Duration(p.header.InvisibleTime)", becomes: "h.Now().UnixMilli()), 0",
		pkg: "test/light", test: "TestPopsOfLightQueues",
	},
}
