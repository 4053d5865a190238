package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// ErrNoGroup is a consumer group that no broker has.
var ErrNoGroup = errors.New("there is no such consumer group")

// Group is a consumer group as the first leader has it that knows it; ErrNoGroup if none does.
func (a *Admin) Group(ctx context.Context, group string) (*protocol.SubscriptionGroupConfig, error) {
	var found *protocol.SubscriptionGroupConfig
	err := a.onLeaders(ctx, "", func(addr string) (err error) {
		if found == nil {
			found, err = a.GroupAt(ctx, addr, group)
		}
		return err
	})
	if err == nil && found == nil {
		err = ObjectGroup.NotFound(group, fmt.Errorf("%w: %s", ErrNoGroup, group))
	}
	return found, err
}

// GroupProgress returns a consumer group's progress in the queues of all brokers. If topic is "", it covers every topic
// in which the consumer group has offsets. Unlike [Admin.ConsumerProgress], it works even if no consumer has ever
// connected.
func (a *Admin) GroupProgress(ctx context.Context, group, topic string) ([]Progress, error) {
	var all []Progress
	h := &protocol.ConsumeStatsHeader{ConsumerGroup: group, Topic: topic}
	err := a.onLeaders(ctx, "", func(addr string) error {
		resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetConsumeStats, h, nil)
		if err != nil {
			return err
		}
		part, err := decodeProgress(resp.Body)
		all = append(all, part...)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("offsets of consumer group %s: %w", group, err)
	}
	slices.SortFunc(all, func(a, b Progress) int { return compareQueues(a.Queue, b.Queue) })
	return all, nil
}

// Consumers are the clients of a consumer group, by id, and what they subscribe to; nil if none is connected.
func (a *Admin) Consumers(ctx context.Context, group string) (*protocol.ConsumerConnection, error) {
	var all *protocol.ConsumerConnection
	err := a.onLeaders(ctx, "", func(addr string) error {
		resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetConsumerConnectionList, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, nil)
		if IsCode(err, protocol.ConsumerNotOnline) {
			return nil
		}
		part := &protocol.ConsumerConnection{}
		if err == nil {
			err = part.Decode(resp.Body)
		}
		if err == nil {
			all = joinConsumers(all, part)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("consumers of consumer group %s: %w", group, err)
	}
	return all, nil
}

// Instances says where the instances of a consumer group are not treated alike. Brokers before release 0.8 add nothing.
func (a *Admin) Instances(ctx context.Context, group string) (all protocol.GroupInstances, err error) {
	err = a.eachInstances(ctx, group, func(part protocol.GroupInstancesResponse) { all.Add(part.GroupInstances) })
	return all, err
}

// QueueOwners returns the id of the client that consumes each queue, as far as the brokers have seen one. It asks no
// consumer. complete is false if a broker cannot tell: RocketMQ, or raftmq before release 0.10.
func (a *Admin) QueueOwners(ctx context.Context, group string) (owners map[Queue]string, complete bool, err error) {
	owners, complete = map[Queue]string{}, true
	err = a.eachInstances(ctx, group, func(part protocol.GroupInstancesResponse) {
		complete = complete && part.Owners != nil
		for _, o := range part.Owners {
			owners[queueOf(o.Queue)] = o.Client
		}
	})
	return owners, complete && err == nil, err
}

// eachInstances visits the answer of each leader. It is empty if the leader does not know the request.
func (a *Admin) eachInstances(ctx context.Context, group string, visit func(protocol.GroupInstancesResponse)) error {
	err := a.onLeaders(ctx, "", func(addr string) error {
		resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetGroupInstances, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, nil)
		var part protocol.GroupInstancesResponse
		if err == nil {
			err = part.Decode(resp.Body)
		}
		visit(part)
		if IsCode(err, protocol.RequestCodeNotSupported) {
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("instances of consumer group %s: %w", group, err)
	}
	return nil
}

// joinConsumers returns a with what only b has. A client is connected to every broker that it uses.
func joinConsumers(a, b *protocol.ConsumerConnection) *protocol.ConsumerConnection {
	if a == nil {
		a = &protocol.ConsumerConnection{
			ConsumeType:       b.ConsumeType,
			MessageModel:      b.MessageModel,
			ConsumeFromWhere:  b.ConsumeFromWhere,
			SubscriptionTable: map[string]protocol.SubscriptionData{},
		}
	}
	for _, c := range b.ConnectionSet {
		at, known := slices.BinarySearchFunc(a.ConnectionSet, c.ClientID, func(is protocol.Connection, id string) int { return strings.Compare(is.ClientID, id) })
		if !known {
			a.ConnectionSet = slices.Insert(a.ConnectionSet, at, c)
		}
	}
	for topic, s := range b.SubscriptionTable {
		if _, known := a.SubscriptionTable[topic]; !known {
			a.SubscriptionTable[topic] = s
		}
	}
	for _, c := range b.Contradictions {
		if !slices.ContainsFunc(a.Contradictions, func(is protocol.Contradiction) bool { return is.Topic == c.Topic }) {
			a.Contradictions = append(a.Contradictions, c)
		}
	}
	return a
}

// Running is what a consumer says about itself.
type Running struct {
	Queues  []Queue // that it holds
	Orderly bool    // it consumes in order
	// Subscriptions are its filters, one for each topic.
	Subscriptions []protocol.SubscriptionData
	// Held is how many messages it has received and not finished; nil if that is not known.
	Held *int
}

// Running asks a connected consumer, through a broker. Not every client answers.
func (a *Admin) Running(ctx context.Context, group, clientID string) (r Running, err error) {
	h := &protocol.ConsumerRunningInfoHeader{ConsumerGroup: group, ClientID: clientID}
	leaders, err := a.Leaders(ctx, "")
	for _, addr := range leaders {
		info, asked := a.RunningAt(ctx, addr, h)
		if err = asked; errors.Is(err, ErrSaysNothing) {
			break
		}
		if err != nil {
			continue // it need not be connected to each
		}
		for q := range info.MQTable {
			r.Queues = append(r.Queues, queueOf(q))
		}
		slices.SortFunc(r.Queues, compareQueues)
		r.Subscriptions, r.Held = info.SubscriptionSet, heldBy(info)
		r.Orderly = strings.EqualFold(info.Properties[protocol.PropertyConsumeOrderly], "true")
		return r, nil
	}
	return r, err
}

// heldBy returns what the proxy has counted for a gRPC consumer, or what another has cached for its queues.
func heldBy(info *protocol.ConsumerRunningInfo) *int {
	held, err := strconv.Atoi(info.Properties[protocol.PropertyHeld])
	if err != nil && len(info.MQTable) == 0 {
		return nil
	}
	for _, q := range info.MQTable {
		held += int(q.CachedMsgCount)
	}
	return &held
}

// ErrSaysNothing is a consumer that answers without a word about itself: those of RocketMQ's Go client do while they
// have no rates yet.
var ErrSaysNothing = errors.New("the client cannot report its status yet; try again in a minute")

// RunningAt is all that a consumer says about itself, asked through the broker at addr.
func (a *Admin) RunningAt(ctx context.Context, addr string, h *protocol.ConsumerRunningInfoHeader) (*protocol.ConsumerRunningInfo, error) {
	resp, err := a.client.Invoke(ctx, addr, protocol.CodeGetConsumerRunningInfo, h, nil)
	info := &protocol.ConsumerRunningInfo{}
	switch {
	case err != nil:
	case len(resp.Body) == 0:
		err = ErrSaysNothing
		if resp.Remark != "" {
			err = fmt.Errorf("%w: %s", err, resp.Remark)
		}
	default:
		err = info.Decode(resp.Body)
	}
	if err != nil {
		return nil, fmt.Errorf("consumer %s: %w", h.ClientID, err)
	}
	return info, nil
}
