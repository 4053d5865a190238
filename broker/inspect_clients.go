package broker

import (
	"maps"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/selector"
)

// Client describes a client that is connected to any member of the broker group.
type Client struct {
	ID        string   `json:"id"`                        // client ID from its heartbeats
	Address   string   `json:"address"`                   // remote address of one of its connections
	Language  string   `json:"language"`                  // language of the client library
	Version   string   `json:"version"`                   // RocketMQ version that the client reports
	Here      bool     `json:"here"`                      // the client has a connection to this member
	Producers []string `json:"producer_groups,omitempty"` // its producer groups, sorted
	Consumers []string `json:"consumer_groups,omitempty"` // its consumer groups, sorted
	User      string   `json:"user,omitempty"`            // the user that it authenticated as
	TLS       *bool    `json:"tls,omitempty"`             // all its connections use TLS; nil if that is unknown, as for gRPC clients
}

// Clients returns the clients that send heartbeats to any member, sorted by ID. A client with several connections is
// listed once.
func (i *Inspector) Clients() []Client { return convertClients(i.clients.List("")) }

// Contradicting returns the sorted names of the consumer groups whose clients have inconsistent subscriptions.
func (i *Inspector) Contradicting() (groups []string) { return i.clients.Consumers.Contradicting() }

func convertClients(all []clients.Info) []Client {
	result := make([]Client, len(all))
	for n, c := range all {
		result[n] = Client(c)
	}
	return result
}

// groupSubscriptions returns the subscriptions of a consumer group, sorted by topic.
func groupSubscriptions(consumers clients.Consumers, group string) []Subscription {
	v, _ := consumers.Group(group)
	all := []Subscription{}
	for _, topic := range slices.Sorted(maps.Keys(v.Subscriptions)) {
		all = append(all, convertSubscription(v.Subscriptions[topic]))
	}
	return all
}

func convertSubscription(s *clients.Subscription) Subscription {
	result := Subscription{Topic: s.Data.Topic, Filter: s.Data.SubString, Type: selector.ExpressionTag}
	if !selector.IsTagExpression(s.Data.ExpressionType) {
		result.Type = s.Data.ExpressionType
	}
	if s.Err != nil {
		result.Wrong = s.Err.Error()
	}
	return result
}
