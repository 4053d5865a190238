package broker

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/catalog"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
)

// setPasswordTime is how long the catalog's leader tries to store a password.
const setPasswordTime = 3 * time.Second

// newPassword is the body of catalogserver.OpSetPassword.
type newPassword struct {
	User string     `json:"user"`
	Key  access.Key `json:"key"`
	From string     `json:"from"`
}

// SetSuperUserPassword sets the password of a super user, and enables that user. It needs no login: whoever knows the
// Raft secret can change the catalog anyway. from names the caller's machine in the audit log.
func (c *CatalogClient) SetSuperUserPassword(ctx context.Context, user, password, from string) error {
	body, _ := json.Marshal(newPassword{User: user, Key: access.NewKey(password), From: from}) // plain structs always encode
	_, err := c.client.Call(ctx, &catalogserver.Request{Op: catalogserver.OpSetPassword, Body: body})
	return err
}

// setPassword answers catalogserver.OpSetPassword on the leader of the catalog group.
func (m *member) setPassword(body []byte) *catalogserver.Response {
	var wanted newPassword
	if err := json.Unmarshal(body, &wanted); err != nil {
		return &catalogserver.Response{Failure: catalogserver.Invalid, Remark: err.Error()}
	}
	if u := m.auth.Accounts().Lookup(wanted.User); u == nil || !u.Super {
		remark := fmt.Sprintf("%.64q is not a super user; the super users are: %s", wanted.User, strings.Join(m.superUsers(), ", "))
		return &catalogserver.Response{Failure: catalogserver.Invalid, Remark: remark}
	}
	ctx, cancel := context.WithTimeout(context.Background(), setPasswordTime)
	defer cancel()
	record := users.EncodeText(users.Record{Key: wanted.Key[:], Super: true})
	err := catalog.Texts{Catalog: m.catalog}.Store(ctx, map[string]string{users.UserPrefix + wanted.User: record})
	if err == nil || catalogserver.FailureOf(err) == catalogserver.Unknown {
		m.events.RecordChange(events.Change{
			Request: "AUTH_UPDATE_USER",
			With:    "username=" + wanted.User,
			By:      "(Raft secret)",
			From:    rpc.Truncate(wanted.From),
		})
	}
	if err != nil {
		return &catalogserver.Response{Failure: catalogserver.FailureOf(err), Remark: err.Error()}
	}
	return &catalogserver.Response{}
}

func (m *member) superUsers() (names []string) {
	for _, u := range m.auth.Accounts().Sorted() {
		if u.Super {
			names = append(names, u.Name)
		}
	}
	return names
}
