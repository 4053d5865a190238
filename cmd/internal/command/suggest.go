package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// suggestTimeout bounds how long an error waits for the names that may have been meant.
const suggestTimeout = 2 * time.Second

// Suggest returns "; did you mean NAME?" with the one of names that is most like a mistyped name, or "" if none is.
func Suggest(name string, names []string) string {
	if near := config.Nearest(name, names); near != "" && !slices.Contains(names, name) {
		return "; did you mean " + Plain(near) + "?"
	}
	return ""
}

// SuggestFrom is Suggest with the Names of one kind.
func SuggestFrom(c *client.Client, kind client.ObjectKind, name string) string {
	return Suggest(name, Names(c, kind))
}

// Names returns the sorted names of one kind, or none if the cluster does not list them for the client's user in time.
func Names(c *client.Client, kind client.ObjectKind) (names []string) {
	ctx, cancel := WithTimeout(context.Background(), suggestTimeout)
	defer cancel()

	switch kind {
	case client.ObjectTopic:
		names, _ = c.Admin().Topics(ctx)
	case client.ObjectGroup:
		groups, _ := c.Admin().Groups(ctx, "")
		for _, g := range groups {
			names = append(names, g.GroupName)
		}
	case client.ObjectUser:
		var users protocol.UserList
		if leaders, _ := c.Admin().Leaders(ctx, ""); len(leaders) > 0 {
			if resp, err := c.Invoke(ctx, leaders[0], protocol.CodeAuthListUser, &protocol.UserListHeader{}, nil); err == nil {
				_ = users.Decode(resp.Body)
			}
		}
		for _, u := range users {
			names = append(names, u.Username)
		}
	case client.ObjectBrokerGroup:
		var info protocol.ClusterInfo // Admin.Cluster lists only the broker group of --broker
		if resp, err := c.InvokeNameServer(ctx, protocol.CodeGetBrokerClusterInfo, nil, nil); err == nil && info.Decode(resp.Body) == nil {
			absent, _ := c.Admin().Absent(ctx, "")
			names = slices.AppendSeq(absent, maps.Keys(info.BrokerAddrTable))
		}
	}

	slices.Sort(names)
	return names
}

// withSuggestion adds to an error about a name that does not exist, or about a mistyped --broker, what may be meant.
func (f *Client) withSuggestion(c *client.Client, err error) error {
	missing, ok := errors.AsType[*client.NotFoundError](err)
	if !ok {
		return err
	}
	if f.broker != "" && missing.Kind != client.ObjectBrokerGroup {
		if hint := SuggestFrom(c, client.ObjectBrokerGroup, f.broker); hint != "" {
			return fmt.Errorf("%w\nthere is no broker group %s%s", err, f.broker, hint)
		}
	}
	return fmt.Errorf("%w%s", err, SuggestFrom(c, missing.Kind, missing.Name))
}
