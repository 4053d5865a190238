package placement

import (
	"context"
	"errors"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// PutThrough is Put for a caller that reaches the leaders in its own way. The name of a broker group serves as its
// address. The results leave out the broker groups that the change does not concern.
func PutThrough(ctx context.Context, leaders admin.Leaders, change client.TopicChange, where Where) ([]client.TopicChanged, admin.Results) {
	r := relay{leaders, make(admin.Results, len(leaders.All))}
	var changed []client.TopicChanged
	c, err := client.New(client.Options{NameServers: []string{"relay:1"}, Relay: r.invoke})
	if err == nil {
		defer c.Close()
		changed, err = Cluster{Client: c}.Put(ctx, change, where)
	}
	var results admin.Results
	for i, name := range leaders.Names() {
		switch failure := r.failures[i]; {
		case err != nil && failure.Err != nil:
			results = append(results, failure)
		case slices.ContainsFunc(changed, func(t client.TopicChanged) bool { return t.Addr == name }):
			results = append(results, admin.Result{Name: name})
		case err != nil && len(changed) == 0:
			results = append(results, admin.Result{Name: name, Status: admin.Failed, Err: err})
		}
	}
	return changed, results
}

// relay passes a client's requests to leaders, and answers as a NameServer that lists those and has no routes.
type relay struct {
	admin.Leaders
	failures admin.Results // the outcome of the last request to each leader
}

func (r relay) invoke(ctx context.Context, addr string, code int32, header protocol.Header, body []byte) (resp *remoting.Command, err error) {
	i := slices.Index(r.Names(), addr)
	switch {
	case code == protocol.CodeGetBrokerClusterInfo:
		info := protocol.ClusterInfo{BrokerAddrTable: map[string]protocol.BrokerData{}}
		for _, name := range r.Names() {
			info.BrokerAddrTable[name] = protocol.BrokerData{BrokerName: name, BrokerAddrs: map[int64]string{0: name}}
		}
		return &remoting.Command{Body: info.Encode()}, nil
	case i < 0:
		return nil, &client.ResponseError{Code: protocol.TopicNotExist}
	case code == CodeStatus && r.failures[i].Err != nil: // do not wait for it again
		return nil, r.failures[i].Err
	}
	result := admin.EachLeader(ctx, r.All[i:i+1], r.Policy, func(ctx context.Context, leader admin.Leader) error {
		resp, err = leader.Invoke(ctx, code, header, body)
		return err
	})[0]
	if !client.IsCode(result.Err, protocol.TopicNotExist, protocol.RequestCodeNotSupported) {
		r.failures[i] = result
	}
	return resp, result.Err
}

// IsRefusal reports whether err says that a topic's placement does not permit a change.
func IsRefusal(err error) bool { return errors.As(err, new(refusal)) }
