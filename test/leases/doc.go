// Command leases takes messages one by one, each for a time. It loads a cluster for scripts/measure/leases.sh.
//
//	leases hold GROUP TOPIC COUNT                   takes COUNT messages for an hour, and leaves them
//	leases pop GROUP TOPIC IN-FLIGHT SECONDS        so many consumers receive a message and acknowledge it, again and again
//	leases pull GROUP TOPIC IN-FLIGHT SECONDS       so many consumers pull a message each time, to compare
//
// NAMESRV_ADDR names the cluster. It prints messages a second, and the percentiles 50 and 99 in ms of a receive or
// pull and of an acknowledgement, separated by tabs.
package main
