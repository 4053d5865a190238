package rpc

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// An offset message id contains the advertised address of the member that stored the message, and clients look the
// message up at that address. If the members have different addresses on a client's network, the ids that this client
// gets must contain those addresses.

// HostMap maps the member addresses that are stored in messages to the addresses that the clients of one network use.
type HostMap map[netip.AddrPort]netip.AddrPort

// Reply sends resp to the client. In a successful response it first rewrites member addresses for the client's network
// (Rule.RewriteHosts).
func (r *Request) Reply(resp *remoting.Command) {
	if r.Hosts != nil && resp.Code == protocol.Success {
		if rewrite := r.Rule.RewriteHosts; rewrite != nil {
			resp = rewrite(r.Hosts, new(*resp)) // a copy, so that other responses stay on the stack
		}
	}
	r.observe(resp, 0)
	if r.replyAfter > 0 {
		r.replyLater(*resp)
		return
	}
	r.Request.Reply(resp)
}

// observe tells OnResponse of a response that is sent after delay.
func (r *Request) observe(resp *remoting.Command, delay time.Duration) {
	if r.OnResponse != nil && !r.Answered() {
		r.OnResponse(Exchange{r.Code, resp.Code, r.LongPoll, r.IsOneway()}, max(time.Since(r.Received)+delay, r.replyAfter))
	}
}

// NeedsLeaderAsStoreHost reports whether a look-up of messages may come from RocketMQ's admin library. That library
// reports a message as consumed only if its store host is the present master, and asks the store host to redeliver it.
// Source: DefaultMQAdminExtImpl#consumed and #consumeMessageDirectly.
func (r *Request) NeedsLeaderAsStoreHost() bool { return r.Language == protocol.Java }

// SetStoreHosts makes host the store host of the stored messages in body. Their offset message ids then name that
// member, which has them at the same positions (design D2).
func SetStoreHosts(body []byte, host netip.AddrPort) {
	for len(body) > 0 {
		m, size, err := message.DecodeStored(body)
		if err != nil {
			return
		}
		if m.StoreHost != host {
			message.ChangeStoreHosts(body[:size], HostMap{m.StoreHost: host})
		}
		body = body[size:]
	}
}

// RewriteStoreHosts rewrites, in place, the store hosts in a response whose body consists of stored messages.
func (h HostMap) RewriteStoreHosts(resp *remoting.Command) *remoting.Command {
	message.ChangeStoreHosts(resp.Body, h)
	return resp
}

// RewriteMessageIDs rewrites the addresses in the msgId field of a send response. It does not modify resp.
func (h HostMap) RewriteMessageIDs(resp *remoting.Command) *remoting.Command {
	ids, ok := resp.Ext.Get("msgId")
	if !ok {
		return resp
	}
	rewritten := *resp
	rewritten.Ext = slices.Clone(resp.Ext).Set("msgId", h.ChangeIDs(ids))
	return &rewritten
}

// ChangeIDs rewrites the addresses in a comma-separated list of offset message ids. Ids that do not parse or have an
// unknown address stay as they are.
func (h HostMap) ChangeIDs(ids string) string {
	all := strings.Split(ids, ",")
	for i, id := range all {
		host, at, err := message.ParseOffsetID(id)
		if to, ok := h[host]; ok && err == nil {
			all[i] = message.OffsetID(to, at)
		}
	}
	return strings.Join(all, ",")
}
