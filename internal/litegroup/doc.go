// Package litegroup defines the attributes that make a consumer group a reader of lite topics. The broker, the proxy and the tools share these rules.
//
// # What it is not
//
// It knows no subscriptions and no messages. Package broker/internal/lite serves those.
//
// # Invariants
//
//  1. A consumer group is a lite group if and only if it names a parent topic. Without one the other attributes have no effect.
//  2. [Of] accepts any attributes: a value that [Check] refuses counts as the default.
package litegroup
