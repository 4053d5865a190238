// Package metric describes metrics.
//
// # What it is
//
// One type, [Info]. The packages that export metrics list them with it, and the page about monitoring, the Grafana
// board and the alert rules are made from these lists.
//
// # What it is not
//
// It counts nothing and knows no Prometheus.
package metric
