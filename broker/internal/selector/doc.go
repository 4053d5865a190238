// Package selector parses the tag or SQL92 expression of a subscription and selects messages by it. SQL92 itself is
// implemented in broker/filter.
//
// [Parse] returns a [Selector] (selector.go), which readers apply in two steps. MayMatch tests the tags code in a
// ConsumeQueue unit without reading the message (filter.go); it has false positives but no false negatives.
// [Selector.Selects] or [Selector.StoredFilter] then decides from the message's properties.
//
// Everything in this package is safe for concurrent use. Compiled expressions are shared through a process-wide LRU
// cache.
//
// # Tests
//
// Besides its own tests, see broker/pull_filter_test.go and broker/pop_filter_test.go.
package selector
