// Package stats counts what a member stores and delivers, and exports the counts to Prometheus and to RocketMQ's tools.
//
// # What it is not
//
// Its counts are not replicated or persisted: they belong to one member and start at zero with the process. It defines
// [Lag], but package offsets measures it.
//
// # Flow
//
// Handlers report to [Metrics] (metrics.go). It keeps the member's totals and rates (meter.go, daily_totals.go), the
// latency of sends (distribution.go) and of fsync calls (timedfs.go), and a [Counter] (counter.go) for each topic and
// consumer group (traffic.go). [Metrics.Run] takes the samples from which rates are computed. There are four outputs:
//
//   - Prometheus: collector.go exports the metrics that metrics_list.go declares, and reads gauges from [Sources] at
//     each scrape.
//   - RocketMQ 5's own metrics: rocketmq.go exports those of rocketmq_list.go, partly from rocketmq_counts.go.
//   - VIEW_BROKER_STATS_DATA: handle_stats.go.
//   - GET_BROKER_RUNTIME_INFO, which package admin serves: runtime_info.go.
//
// # Invariants
//
//  1. The number of counters, and so of label values, is bounded. Topics and consumer groups beyond the limit are
//     counted together as "(others)".
//  2. Counters are keyed by topic id, and are dropped at the next sample after their topic or consumer group is
//     deleted.
//
// # Concurrency
//
// Any goroutine may count and read. Counting uses atomic operations. Only Run writes samples; each set of samples has
// its own mutex, under which no other is taken.
//
// # Tests
//
// Besides its own tests, see broker/metrics_test.go.
package stats
