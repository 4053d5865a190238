package console

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"time"

	"github.com/raftmq/raftmq/console/internal/outbound"
)

// atLeader wraps a handler that only the leader can serve. If it refuses a browser's request because another member
// leads, the request is relayed to the leader. Commands follow the redirect themselves.
func (ps *peers) atLeader(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Origin") == "" {
			next(w, r)
			return
		}
		body, err := bufferBody(r)
		if err != nil {
			reply(w, http.StatusBadRequest, failure(badBody(err)))
			return
		}
		k := &bufferedResponse{header: http.Header{}, status: http.StatusOK}
		next(k, r)
		var f Failure
		if k.status == http.StatusConflict && json.Unmarshal(k.body.Bytes(), &f) == nil && f.LeaderAdmin != "" {
			ps.relay(w, r, &f, body)
			return
		}
		maps.Copy(w.Header(), k.header)
		w.WriteHeader(k.status)
		w.Write(k.body.Bytes())
	}
}

// relay sends a request to the leader that a refusal names, if that leader answers a ping, and follows further
// redirects. If any refusal had an unknown outcome, a later failure is reported as unknown.
func (ps *peers) relay(w http.ResponseWriter, r *http.Request, first *Failure, body []byte) {
	leader := first.LeaderAdmin
	if err := ps.ping(r.Context(), leader); err != nil {
		if first.Unknown {
			reply(w, http.StatusBadGateway, outcomeUnknown(r.Host, err))
		} else {
			reply(w, http.StatusGatewayTimeout, leaderUnreachable(err))
		}
		return
	}

	var sent any
	if len(body) > 0 {
		sent = json.RawMessage(body)
	}
	var answer json.RawMessage
	inDoubt := first.Unknown // it may be made already
	err := followLeader(r.Context(), ps.onBehalfOf(r).Client(leader), func(c Client) error {
		leader, c.Token = c.Address, ps.tokenFor(c.Address)
		ctx, done := whileReachable(r.Context(), func(ctx context.Context) error { return ps.ping(ctx, c.Address) })
		defer done()
		err := c.call(ctx, r.Method, r.URL.EscapedPath(), sent, &answer)
		if refused := (*RefusedError)(nil); errors.As(err, &refused) {
			inDoubt = inDoubt || refused.Unknown
		}
		return err
	})

	var refused *RefusedError
	switch {
	case outbound.NotSent(err) && !inDoubt: // the leader went down after the ping
		reply(w, http.StatusGatewayTimeout, leaderUnreachable(err))
	case errors.As(err, &refused) && inDoubt:
		reply(w, refused.Status, outcomeUnknown(leader, err))
	case errors.As(err, &refused) && refused.lacksToken() && len(ps.tokens.Own()) > 0 && !ps.topology.trusts(leader):
		reply(w, http.StatusMisdirectedRequest, failure(say("leader_unlisted", "the leader is at {to}, which is not in this node's configuration, so the token was not sent to it; do this at http://{to}", "to", leader)))
	case errors.As(err, &refused):
		reply(w, refused.Status, refused.Failure)
	case err != nil:
		reply(w, http.StatusBadGateway, outcomeUnknown(leader, err))
	default:
		reply(w, http.StatusOK, answer)
	}
}

func leaderUnreachable(err error) Failure {
	return failure(say("leader_silent", "the leader is not responding, and nothing was changed; try again after the fail-over: {why}", "why", err.Error()))
}

// outcomeUnknown is the failure of a forwarded change that may have been applied.
func outcomeUnknown(to string, err error) Failure {
	f := failure(say("outcome_unknown", "{to} did not confirm the change, so it may have been applied, or may still be. Check before you try again. {why}", "to", to, "why", err.Error()))
	f.Unknown = true
	return f
}

// ping returns nil if an admin port responds.
func (ps *peers) ping(ctx context.Context, admin string) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	_, err := (&Credentials{Dial: ps.dial}).Client(admin).Process(ctx)
	if IsDenied(err) && !outbound.IsHandshakeFailure(err) { // a refusal is an answer
		return nil
	}
	return err
}

// missedPingsMax is the number of consecutive failed pings after which a forwarded change is abandoned.
const missedPingsMax = 3

// whileReachable returns a context that ends when a node stops answering pings. A fixed timeout would not do, because
// adding a member lasts until it has caught up.
func whileReachable(ctx context.Context, ping func(context.Context) error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer cancel()
		for silent := 0; silent < missedPingsMax; silent++ {
			select {
			case <-time.After(peerTimeout):
			case <-ctx.Done():
				return
			}
			if ping(ctx) == nil {
				silent = -1
			}
		}
	}()
	return ctx, func() { cancel(); <-ended }
}
