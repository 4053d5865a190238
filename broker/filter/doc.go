// Package filter is the language in which consumers say which messages they want by their properties: RocketMQ's SQL92
// expressions.
//
//	a > 5 AND (region IN ('eu', 'us') OR note CONTAINS 'urgent')
//
// # What it is not
//
// It knows nothing of brokers, subscriptions or the bytes of a message: whoever asks hands in names and values. It has
// no arithmetic, no functions and no LIKE, as RocketMQ has none.
//
// # Flow
//
//	expression.go   Compile makes an Expression of a text, once; Matches holds it against the properties of a message
//	lexer.go        the text becomes tokens
//	parser.go       the tokens become a tree; rules.go has what may stand where
//	node.go         each node of the tree has a value: a text, a number, true, false or unknown
//	compare.go      what two values are to each other
//	number.go       decimal numbers of any length, compared exactly
//
// # Invariants
//
//  1. What RocketMQ can evaluate has the same value here. testdata/upstream.txt has what RocketMQ 5.3.2 makes of some
//     hundred expressions, and the exceptions.
//  2. Every mistake is found by Compile, with its place. Matches has no errors: what cannot be compared is unknown, and
//     does not match.
//  3. No text makes Compile or Matches recurse deeper than depthMax, and the time of both is bounded by the lengths of
//     their input.
//
// # Concurrency
//
// An Expression never changes after Compile, and any number of goroutines may use it.
package filter
