package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func reply(w http.ResponseWriter, status int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		status = http.StatusInternalServerError
		body, _ = json.Marshal(failure(err)) // it has only strings
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	w.Write(append(body, '\n')) // an error means that the client has gone
}

// replyRaftError answers with an error of a member: who leads if that is what is missing, and whether the change may
// still come.
func (t *topology) replyRaftError(w http.ResponseWriter, m Member, err error) {
	why := err.Error()
	says, status := say("failed", "{why}", "why", why), http.StatusInternalServerError
	var leader, admin string
	switch {
	case errors.Is(err, raftlog.ErrNotLeader), errors.Is(err, raftlog.ErrUnknown), errors.Is(err, raftlog.ErrStopped):
		st := m.Status()
		says, status = say("not_leader", "{why}", "why", why), http.StatusConflict
		leader = nodeOf(string(st.Raft.Leader))
		admin = t.adminOfLeader(st)
	case errors.Is(err, raftlog.ErrNoMajority):
		says, status = say("no_majority", "{why}", "why", why), http.StatusPreconditionFailed
	case errors.Is(err, errNegativeRate), errors.Is(err, errBadAddress):
		status = http.StatusBadRequest
	case errors.Is(err, raftlog.ErrNoRoom):
		status = http.StatusInsufficientStorage
	case errors.Is(err, errPlaced):
		status = http.StatusPreconditionFailed
	case errors.Is(err, raftlog.ErrNoMember):
		says, status = say("no_member", "{why}", "why", why), http.StatusNotFound
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		says, status = say("timed_out", "{why}", "why", why), http.StatusGatewayTimeout
	case errors.Is(err, raftlog.ErrBusy):
		says, status = say("busy", "{why}", "why", why), http.StatusServiceUnavailable
	}

	f := failure(says)
	f.Leader = leader
	f.LeaderAdmin = admin
	f.Unknown = errors.Is(err, raftlog.ErrUnknown)
	reply(w, status, f)
}

func statusOf(err error) int {
	var bad badParameter
	var said *Sentence
	switch {
	case errors.As(err, &said) && said.Kind == kindNotAllowed:
		return http.StatusForbidden
	case errors.As(err, &bad):
		return http.StatusBadRequest
	case errors.Is(err, commitlog.ErrNotFound):
		return http.StatusNotFound
	}
	return http.StatusInternalServerError
}

// refusedStatus is the HTTP status for an answer of a broker.
func refusedStatus(err error) int {
	var refused *client.ResponseError
	if !errors.As(err, &refused) {
		return statusOf(err)
	}
	switch refused.Code {
	case protocol.NoPermission:
		return http.StatusForbidden
	case protocol.ServiceNotAvailable, protocol.SystemBusy:
		return http.StatusServiceUnavailable
	case protocol.SystemError:
		return http.StatusInternalServerError
	}
	return http.StatusBadRequest
}

// causedSentence is a Sentence that also wraps the error that caused it.
type causedSentence struct {
	*Sentence
	cause error
}

func (p *causedSentence) Unwrap() []error { return []error{p.Sentence, p.cause} }

// bufferedResponse is an http.ResponseWriter that keeps the response in memory.
type bufferedResponse struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (k *bufferedResponse) Header() http.Header { return k.header }

func (k *bufferedResponse) WriteHeader(status int) { k.status = status }

func (k *bufferedResponse) Write(b []byte) (int, error) { return k.body.Write(b) }

// errPlaced refuses a change that the next move would undo or wait for.
var errPlaced = errors.New("the cluster's layout decides where members run")

var (
	errNegativeRate = errors.New("the rate must not be negative")
	errBadAddress   = errors.New("the address is invalid")
)
