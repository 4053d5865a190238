// Package lightadmin has the requests with which tools list, describe and delete light queues and lite topics. RocketMQ has no such requests.
//
// # What it is not
//
// It does not serve them; broker/internal/lightqueue does. Each request concerns one broker group, which has its own light queue of a given name.
package lightadmin
