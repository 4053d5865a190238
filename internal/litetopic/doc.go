// Package litetopic defines the names of lite topics and the attributes of their parent topic. The broker, the proxy and the tools share these rules.
//
// # What it is not
//
// It knows no messages and no consumer groups. Package litegroup has the attributes of the latter.
//
// # Invariants
//
//  1. The lite topic name of the topic parent is the light queue %LMQ%$parent$name. Neither part contains a $, so [Split] undoes [Queue].
//  2. [Of] accepts any attributes: an invalid value counts as the default.
package litetopic
