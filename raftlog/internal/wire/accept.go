package wire

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/raftmq/raftmq/raftlog/commitlog"
)

const acceptPause = 50 * time.Millisecond // after a failed accept, for instance without file descriptors

// accept takes connections until the Network is closed.
func (n *Network) accept() {
	for {
		conn, err := n.conf.Listener.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) || n.ctx.Err() != nil {
				return
			}
			n.logger.Warn("accept failed", "error", err)
			select {
			case <-time.After(acceptPause):
			case <-n.ctx.Done():
			}
			continue
		}
		leave, ok := n.greetings.enter(conn.RemoteAddr())
		if !ok {
			conn.Close()
			continue
		}
		n.wg.Go(func() { n.welcome(conn, leave) })
	}
}

// welcome does the handshake of an accepted connection and serves it to its end.
func (n *Network) welcome(conn net.Conn, greeted func()) {
	l, err := n.greeted(conn)
	greeted()
	if err != nil {
		conn.Close()
		n.logger.Debug("connection refused", "remote", conn.RemoteAddr(), "error", err)
		return
	}
	n.serve(l)
	l.Close()
	if (l.purpose == purposeHeartbeat || l.purpose == purposeAppend) && n.ctx.Err() == nil {
		n.member.Broken(l.from, l.process)
	}
}

func (n *Network) greeted(conn net.Conn) (*link, error) {
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	stop := context.AfterFunc(n.ctx, func() { conn.Close() })
	defer stop()
	h, err := receive(conn, n.conf.secrets(), n.introduce, n.judge)
	if err != nil {
		return nil, err
	}
	conn.SetDeadline(time.Time{})
	if h.purpose == purposeGuest {
		return n.admit(newLink(n, conn, "", purposeGuest, false))
	}
	if err := n.conf.Book.Learn(h.from, h.address); err != nil {
		n.logger.Warn("address not stored", "member", h.from, "error", err)
	}
	l := newLink(n, conn, h.from, h.purpose, false)
	l.process, l.level = h.process, h.level
	return n.admit(l)
}

// introduce is what this process says of itself to who has said hello. What the disk holds is not known before Serve, so whoever wants more than to know
// the process waits until then, as long as he would.
func (n *Network) introduce(h hello) (challenge, error) {
	if h.purpose != purposeBootstrap {
		timer := time.NewTimer(dialTimeout)
		defer timer.Stop()
		select {
		case <-n.serving:
		case <-timer.C:
			return challenge{}, ErrUnavailable
		case <-n.ctx.Done():
			return challenge{}, ErrUnavailable
		}
	}
	return challenge{id: n.conf.ID, standing: n.standing()}, nil
}

// serve returns when the connection is done.
func (n *Network) serve(l *link) {
	switch l.purpose {
	case purposeHeartbeat:
		n.serveHeartbeats(l)
	case purposeVote:
		n.serveVotes(l)
	case purposeAppend:
		n.serveAppends(l)
	case purposeInstall:
		n.serveInstall(l)
	case purposeBootstrap:
		n.serveBootstrap(l)
	case purposeStream:
		n.member.Stream(l.from, l)
	case purposeImage:
		n.serveImage(l)
	case purposeGuest:
		n.member.Guest(l)
	}
}

// judge decides on a connection whose other side knows the secret.
func (n *Network) judge(h hello) (verdictCode, string) {
	id, lineage := n.conf.ID, n.member.Lineage()
	switch {
	case h.group != n.conf.Group:
		return verdictWrongGroup, "this is group " + n.conf.Group
	case h.purpose == purposeGuest:
		return verdictWelcome, ""
	case h.from == id:
		return verdictWrongMember, "a member does not dial itself"
	case h.purpose == purposeBootstrap:
		if h.to != id && string(h.to) != nameOf(id) {
			return verdictWrongMember, "this is " + string(id)
		}
		return verdictWelcome, ""
	case h.to != id:
		return verdictWrongMember, "this is " + string(id)
	case lineage == (commitlog.UUID{}):
		return verdictUnavailable, "this member waits to be added"
	case h.lineage != lineage:
		return verdictWrongLineage, "the groups have the same name and are not the same: one was founded or recovered without the other" + lineageLabel + lineage.String()
	case n.refuses(h.purpose), h.purpose.raft() && n.current.Load() == nil:
		return verdictUnavailable, "not ready"
	}
	switch err := n.acquaint(h.from, h.standing, true); {
	case errors.Is(err, ErrTooOld):
		return verdictTooOld, strings.TrimPrefix(err.Error(), ErrTooOld.Error()+": ")
	case errors.Is(err, ErrForgot):
		return verdictForgot, strings.TrimPrefix(err.Error(), ErrForgot.Error()+": ")
	case err != nil:
		return verdictTwin, strings.TrimPrefix(err.Error(), ErrTwin.Error()+": ")
	}
	return verdictWelcome, ""
}
