package topic

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// setting is a line of topic describe. Its name is the key in a file for raftmq apply, or that of an attribute.
type setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Default bool   `json:"default,omitempty"` // the topic has no value of its own
}

// readSettings returns the settings of a topic by broker group.
func readSettings(ctx context.Context, c *client.Client, route *client.Route) (map[string][]setting, error) {
	all := map[string][]setting{}
	for _, b := range route.Brokers {
		addr, _ := route.Replica(b.Name, 0)
		resp, err := c.Invoke(ctx, addr, protocol.CodeGetTopicConfig, &protocol.TopicHeader{Topic: route.Topic}, nil)
		if client.IsCode(err, protocol.RequestCodeNotSupported, protocol.TopicNotExist) { // RocketMQ 4, or it was just deleted
			continue
		}
		var t protocol.TopicConfig
		if err == nil {
			err = t.Decode(resp.Body)
		}
		if err != nil {
			return nil, fmt.Errorf("topic %s, broker %s: %w", route.Topic, b.Name, err)
		}
		all[b.Name] = settingsOf(&t, route, resp.Ext)
	}
	return all, nil
}

// settingsOf lists every setting. defaults has those of the broker group, unless that runs a release before 0.8.
func settingsOf(t *protocol.TopicConfig, route *client.Route, defaults protocol.Fields) []setting {
	all := []setting{
		{Name: "queues", Value: fmt.Sprint(t.WriteQueueNums)}, {Name: "read_queues", Value: fmt.Sprint(t.ReadQueueNums)},
		{Name: "perm", Value: cmp.Or(permName(t.Perm), "none")},
	}
	for _, a := range topicattr.OfTopics.Keyed() {
		all = append(all, attributeSetting(a, t.Attributes, defaults))
		if a.Name == topicattr.AttributeType {
			all = append(all, setting{
				Name:  "ordered",
				Value: fmt.Sprint(route.FixedLayout != ""),
			}, setting{Name: "order_flag", Value: fmt.Sprint(t.Order)})
		}
	}
	if route.FixedLayout != "" {
		all = append(all, setting{Name: "layout", Value: route.FixedLayout}, setting{
			Name:  "selector",
			Value: cmp.Or(route.Selector, "jump"),
		})
	}
	for _, name := range slices.Sorted(maps.Keys(t.Attributes)) {
		if topicattr.OfTopics.Owner(name) == nil {
			all = append(all, setting{Name: name, Value: t.Attributes[name]})
		}
	}
	return all
}

// attributeSetting shows a stored value as it is if the flag of its attribute accepts it, and otherwise as that flag's
// text.
func attributeSetting(a *topicattr.Attribute, values map[string]string, defaults protocol.Fields) setting {
	stored := values[a.Name]
	if stored == "" {
		inherited, _ := defaults.Get(topicattr.DefaultField(a.Name))
		return setting{a.Key, cmp.Or(inherited, a.Unset, a.Default), !a.Permanent}
	}
	if a.Set(map[string]string{}, stored) == nil {
		return setting{Name: a.Key, Value: stored}
	}
	return setting{Name: a.Key, Value: cmp.Or(a.Text(values), a.Unset, a.Default)}
}

// printSettings names the broker groups only where they differ.
func printSettings(cmd *cobra.Command, byBroker map[string][]setting) {
	var order []setting
	brokers, rank := map[setting][]string{}, map[string]int{}
	for _, broker := range slices.Sorted(maps.Keys(byBroker)) {
		for _, s := range byBroker[broker] {
			if brokers[s] = append(brokers[s], broker); len(brokers[s]) == 1 {
				order, rank[s.Name] = append(order, s), cmp.Or(rank[s.Name], len(order)+1)
			}
		}
	}
	slices.SortStableFunc(order, func(a, b setting) int { return rank[a.Name] - rank[b.Name] })
	rows := [][]string{{"SETTING", "VALUE"}}
	for _, s := range order {
		value := s.Value
		if s.Default {
			value += " (default)"
		}
		if len(brokers[s]) < len(byBroker) {
			value += " in " + strings.Join(brokers[s], ", ")
		}
		rows = append(rows, []string{s.Name, value})
	}
	if len(order) > 0 {
		fmt.Fprintln(cmd.OutOrStdout())
		command.Table(cmd.OutOrStdout(), rows)
	}
}
