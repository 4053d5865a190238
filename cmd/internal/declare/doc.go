// Package declare implements raftmq apply and raftmq export, which keep the topics, consumer groups, users, rules and
// quotas of a cluster in a file.
//
// # What it is not
//
// It stores nothing about earlier runs, and carries no messages or offsets. It never moves keys: that is a resize.
//
// # Flow
//
//	file.go scope.go           read and validate files, and say which names they manage
//	topic.go group.go user.go  the blocks of a file, and their wire forms
//	attributes.go              their keys that stand for attributes, from the table in topicattr
//	pop.go kv.go               settings of those blocks that are stored elsewhere, from reading to planning
//	broker_config.go           the same for the settings of broker groups
//	access_switch.go           the two of those that turn access control on
//	implicit.go                topics and consumer groups that brokers create, but whose settings can be changed
//	cluster.go                 reads what every broker group has
//	export.go                  writes that as a file
//	plan*.go                   compares it with a file, and has the leaders check the changes
//	apply.go                   prints the plan and carries it out
//
// # Invariants
//
//  1. Nothing is changed if the file or the plan has a problem.
//  2. Both sides of a comparison are derived from the wire form, so the spelling of a value is never a change.
//  3. Every step can be repeated, and a second run completes one that was interrupted.
//  4. No password is printed, and a stored form of one only by export --passwords.
//  5. A file with a scope changes and deletes nothing outside it, and deletes no unread message without --allow-loss.
//
// # Concurrency
//
// Topics are planned and changed concurrently, so that the brokers can register many of them at once. The mutex of the
// plan is a leaf.
package declare
