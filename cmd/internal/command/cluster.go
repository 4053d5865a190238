package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
)

// Knows checks a group that a user gave; "" is all of them.
func Knows(c *console.Nodes, group string) error {
	if names := c.Groups(); group != "" && !slices.Contains(names, group) {
		return Usagef("no member of broker group %q answers; available: %s", group, strings.Join(names, ", "))
	}
	return nil
}

func groupNames(c *config.Config) (names []string) {
	for i := range c.Brokers {
		names = append(names, c.Brokers[i].Name)
	}
	return names
}

// LeaderClient is a client of the admin port of the group's leader.
func LeaderClient(c *console.Nodes, group string) (console.Client, error) {
	if at := c.Leader(group); at != nil {
		return c.Client(at.Admin), nil
	}
	if hidden := c.HiddenLeader(group); hidden != "" {
		return console.Client{}, fmt.Errorf("%s leads %s, and its admin port is on the loopback interface of its machine: run the command there, or set admin listen and token_file in the cluster file", hidden, group)
	}
	return console.Client{}, Unhealthyf("broker group %s has no leader; see: raftmq cluster status", group)
}
