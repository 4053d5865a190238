// Package topics defines the system topics, and creates topics and consumer groups on first use.
//
// Package state stores topics and consumer groups, and package admin serves the requests that manage them explicitly.
//
// systemtopics.go defines the system, retry and dead-letter topics. In topics.go, [Creator] proposes what a request
// lacks, and has the request served again once the entry is applied and the NameServers know the topics. views.go
// converts topics to RocketMQ's wire types.
//
// Creation on first use never changes a topic or consumer group that exists. It is limited for each client address
// ([AutoCreatedMax]) and by the broker group's number of topics ([Creator.CheckLimit]).
//
// A Creator is safe for concurrent use. Only [Creator.Create] blocks.
//
// # Tests
//
// Besides its own tests, see broker/systemtopics_test.go and broker/creation_test.go.
package topics
