package broker

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"net"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/relay"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/raftlog"
)

// HostOptions connect a member to the node that runs it. The raftmq program sets them; all are optional.
type HostOptions struct {
	// Describe returns the answer to Guest.DescribeNode.
	Describe func() []byte
	// Contact is registered at the NameServers, from which an empty node learns how to reach this member.
	Contact string
	// AccessControl reports whether the node knows that the cluster requires a login.
	AccessControl func() bool
	// Awaited returns broker groups that the NameServers should expect, even if no cluster file has them.
	Awaited func() []string
	// CurrentContact takes the place of Contact, for a node whose Raft secret can change.
	CurrentContact func() string
	// Creating returns the broker groups that are being created, which the NameServers pass on to commands.
	Creating func() []string
	// Invited gets the text of Guest.Invite.
	Invited func(invitation []byte)
	// Planned returns the cluster's other broker groups: those of the cluster file that are not known to have served.
	Planned func() []string
	// OtherGroups returns the cluster's other broker groups. Without it, a reply reaches only the requesters that are
	// connected to this broker group. It must not block.
	OtherGroups func() []OtherGroup
}

// OtherGroup says how to reach another broker group of the cluster.
type OtherGroup struct {
	Name      string
	Addresses []string // the addresses of its members' Raft listeners, which are dialled with Raft.Dial in this order
	Secret    []byte   // its Raft secret
}

func (h *HostOptions) otherGroups() (all []relay.Group) {
	if h.OtherGroups != nil {
		for _, g := range h.OtherGroups() {
			all = append(all, relay.Group(g))
		}
	}
	return all
}

func (h *HostOptions) contact() string {
	if h.CurrentContact != nil {
		return h.CurrentContact()
	}
	return h.Contact
}

// Guest asks one member at its Raft port. The member needs no leader. A request that the member cannot answer, for
// instance because its release is too old, fails with errors.ErrUnsupported.
type Guest struct {
	Group, Address string
	Secret         []byte
	Dial           func(ctx context.Context, addr string) (net.Conn, error) // nil: TCP
}

func (g Guest) ask(ctx context.Context, op catalogserver.Op, body []byte) ([]byte, error) {
	conn, err := raftlog.DialGuest(ctx, g.Address, raftlog.Options{
		Group:  g.Group,
		Secret: g.Secret,
		Dial:   g.Dial,
		Level:  state.Level(),
	})
	if err != nil {
		return nil, err
	}
	resp, err := catalogserver.Ask(ctx, conn, &catalogserver.Request{Op: op, Body: body})
	if err == nil && resp.Failure != "" {
		err = errors.ErrUnsupported
	}
	return resp.Body, err
}

// DescribeNode returns the result of the member's HostOptions.Describe. An empty member answers too.
func (g Guest) DescribeNode(ctx context.Context) ([]byte, error) {
	return g.ask(ctx, catalogserver.OpDescribeNode, nil)
}

// Invite passes a text to the member's HostOptions.Invited.
func (g Guest) Invite(ctx context.Context, invitation []byte) error {
	_, err := g.ask(ctx, catalogserver.OpInvite, invitation)
	return err
}

// Authority returns a copy of the member's users and access rules. current reports whether the member follows a leader.
func (g Guest) Authority(ctx context.Context) (a *Authority, current bool, err error) {
	body, err := g.ask(ctx, catalogserver.OpUsers, nil)
	var u copiedUsers
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(body)).Decode(&u)
	}
	if err != nil {
		return nil, false, err
	}
	authorizer := auth.New(func() *state.Access { return &u.Access }, &u, hclog.NewNullLogger())
	authorizer.Cluster = u.Cluster
	return &Authority{authorizer}, u.Current, nil
}

// copiedUsers is the answer to catalogserver.OpUsers.
type copiedUsers struct {
	Access   state.Access
	Switches map[string]bool
	Current  bool
	Cluster  string // its name; empty from a member before 0.13
}

func (u *copiedUsers) Bool(key string, _ bool) bool { return u.Switches[key] }

// answerGuest answers a request from outside the broker group.
func (b *Broker) answerGuest(req *catalogserver.Request) *catalogserver.Response {
	switch m := b.member.Load(); {
	case req.Op == catalogserver.OpDescribeNode && b.options.Host.Describe != nil:
		return &catalogserver.Response{Body: b.options.Host.Describe()}
	case req.Op == catalogserver.OpInvite && b.options.Host.Invited != nil:
		b.options.Host.Invited(req.Body)
		return &catalogserver.Response{}
	case m == nil, req.Op == catalogserver.OpDescribeNode, req.Op == catalogserver.OpUsers && m.lacksUsers():
		return &catalogserver.Response{Failure: catalogserver.NotLeader} // the guest asks the next member
	case req.Op == catalogserver.OpUsers:
		switches := map[string]bool{settings.KeyAuthentication: m.auth.AuthenticationEnabled(), settings.KeyAuthorization: m.auth.AuthorizationEnabled()}
		var body bytes.Buffer
		_ = gob.NewEncoder(&body).Encode(copiedUsers{*m.State.Access(), switches, m.isServing(), m.auth.Cluster}) // plain structs always encode
		return &catalogserver.Response{Body: body.Bytes()}
	case req.Op == catalogserver.OpRelay && m.State.FeatureLevel() < state.LevelRules: // an older leader would deliver a search as a reply
		return &catalogserver.Response{Failure: catalogserver.Unavailable}
	case req.Op == catalogserver.OpRelay:
		return catalogserver.AcceptStream(func(conn net.Conn) { _ = b.relayed.ServeConn(b.streams, conn) }) // the other side opens another
	case req.Op == catalogserver.OpSetPassword && m.options.Catalog.Group == m.options.Name && m.self.HasLease():
		return m.setPassword(req.Body)
	default:
		return m.catalog.Answer(req)
	}
}
