package wire

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/internal/wait"
)

// Secrets and certificates are checked only in handshakes, and connections last. So members also make handshakes that
// they do not need, to learn whether they could connect again. A member whose credentials have changed asks the others
// to try the opposite direction:
//
//	→ call back   empty; it has no answer

const (
	// credentialsPoll is how soon a change is noticed, and how often a refused handshake is repeated.
	credentialsPoll = time.Second
	// credentialsInterval is how often handshakes are made without a change, because certificates also expire.
	credentialsInterval = time.Minute
)

// WatchCredentials keeps Peer.CredentialsError of the given members current until ctx ends.
func (n *Network) WatchCredentials(ctx context.Context, members func() []raft.ServerID) {
	tick := wait.NewTicker(credentialsPoll)
	defer tick.Stop()
	var tried [][]byte
	var triedAt time.Time
	for isSettled := true; ; {
		current := n.credentials()
		changed := !slices.EqualFunc(current, tried, bytes.Equal)
		if asked := n.callBack.Swap(false); changed || asked || !isSettled || time.Since(triedAt) >= credentialsInterval {
			isSettled = n.tryCredentials(ctx, members(), changed)
			isSettled = n.tryHosts(ctx) && isSettled
			tried, triedAt = current, time.Now()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// credentials returns what decides this member's side of a handshake.
func (n *Network) credentials() [][]byte {
	all := n.conf.secrets()()
	if n.conf.CertificatesVersion != nil {
		all = append(slices.Clip(all), []byte(n.conf.CertificatesVersion()))
	}
	if hosts := n.hosts.Load(); hosts != nil {
		_, _, secret := (*hosts)()
		all = append(slices.Clip(all), secret)
	}
	return all
}

// Hosts returns the members of another group that this member may have to visit as a guest, and their secret.
type Hosts func() (group string, addresses []string, secret []byte)

// TryAsGuest makes WatchCredentials try those members too.
func (n *Network) TryAsGuest(hosts Hosts) { n.hosts.Store(&hosts) }

// HostErrors returns, by address, which secret or certificate would keep this member from visiting them now.
func (n *Network) HostErrors() map[string]string {
	if all := n.hostErrors.Load(); all != nil {
		return maps.Clone(*all)
	}
	return nil
}

// tryHosts is tryCredentials for the hosts.
func (n *Network) tryHosts(ctx context.Context) bool {
	hosts := n.hosts.Load()
	if hosts == nil {
		return true
	}
	group, addresses, secret := (*hosts)()
	refusals := map[string]string{}
	for _, addr := range addresses {
		if conn, err := n.DialGuest(ctx, addr, group, secret); err == nil {
			conn.Close()
		} else if isAboutCredentials(err) {
			refusals[addr] = "member of " + group + ": " + err.Error()
		}
	}
	n.hostErrors.Store(&refusals)
	return len(refusals) == 0
}

// tryCredentials makes a handshake with each member. It returns false if one was refused for its credentials.
func (n *Network) tryCredentials(ctx context.Context, members []raft.ServerID, callBack bool) bool {
	var tries sync.WaitGroup
	for _, id := range members {
		p := n.Peer(id)
		tries.Go(func() { p.noteHandshake(p.handshake(ctx, callBack)) })
	}
	tries.Wait()
	return !slices.ContainsFunc(members, func(id raft.ServerID) bool { return n.Peer(id).CredentialsError() != nil })
}

// handshake changes nothing that either side knows about the other.
func (p *Peer) handshake(ctx context.Context, callBack bool) error {
	addr := p.Address()
	if addr == "" {
		return ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := p.net.conf.Dial(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })()
	h := p.net.helloTo(p.id, purposeBootstrap)
	h.address = ""
	if _, err = greet(conn, p.net.conf.secrets().Own(), h); err == nil && callBack {
		_, err = conn.Write(endFrame(appendFrameHeader(nil, frameCallBack), 0)) // an earlier release ignores it
	}
	return err
}

func (p *Peer) noteHandshake(err error) {
	if !isAboutCredentials(err) {
		err = nil // heartbeats show whether the member can be reached
	}
	p.mu.Lock()
	before := p.credentials
	p.credentials = err
	p.mu.Unlock()
	if err != nil && before == nil {
		p.net.logger.Warn("new connections to a member fail: the Raft secrets or certificates do not match", "member", p.id, "error", err)
	}
}

// CredentialsError says which secret or certificate would keep this member from connecting to the peer now, or is nil.
func (p *Peer) CredentialsError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.credentials
}

func isAboutCredentials(err error) bool {
	return keyring.IsCertificateError(err) || errors.Is(err, ErrSecret)
}
