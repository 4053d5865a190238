package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

// backupHandler serves backups.
type backupHandler struct {
	topology *topology
	router   *router
	version  string
	logger   hclog.Logger
}

const (
	// backupStall limits each write to the client, and the wait for the member to reach the requested index.
	backupStall  = time.Minute
	backupBuffer = 256 << 10
)

var errNoEntry = say("no_entry", "through must be the index of an entry: GET /v1/groups/GROUP/acknowledged on the leader")

// acknowledged returns a log index at or above every request that has been acknowledged so far.
func (h *backupHandler) acknowledged(w http.ResponseWriter, r *http.Request) {
	m, node, ok := h.router.node(w, r)
	if !ok {
		return
	}
	index, err := node.Acknowledged(r.Context())
	if err != nil {
		h.topology.replyRaftError(w, m, err)
		return
	}
	reply(w, http.StatusOK, Boundary{Index: uint64(index)})
}

// backup streams the member's data up to at least the log index "through". An error aborts the connection, which leaves
// the client with an incomplete archive. The backup is recorded after the last byte, or by confirmBackup if the query
// has confirm=later.
func (h *backupHandler) backup(w http.ResponseWriter, r *http.Request) {
	m, node, ok := h.router.node(w, r)
	if !ok {
		return
	}
	through, err := strconv.ParseUint(r.URL.Query().Get("through"), 10, 64)
	if err != nil {
		reply(w, http.StatusBadRequest, failure(errNoEntry))
		return
	}

	ctx, cancel := context.WithTimeout(r.Context(), backupStall)
	defer cancel()
	b, err := node.Backup(ctx, offset.Index(through), h.version)
	if err != nil {
		h.topology.replyRaftError(w, m, err)
		return
	}
	defer b.Close()

	if st := m.State(); st != nil {
		if archive := st.Archive(); archive != nil {
			b.Manifest.Archive = string(archive.Name)
		}
	}
	recordPlace(&b.Manifest, m.Status())

	logger := h.logger.With("brokerName", m.Status().Name, "to", r.RemoteAddr)
	logger.Info("backup begins", "from", b.Manifest.FirstIndex, "through", b.Manifest.LastIndex)
	w.Header().Set("Content-Type", "application/x-tar")
	out := bufio.NewWriterSize(&deadlineWriter{w, http.NewResponseController(w)}, backupBuffer)
	if err := errors.Join(b.Write(wait.PacedWriter(out)), out.Flush()); err != nil {
		logger.Error("backup broke off", "error", err)
		panic(http.ErrAbortHandler)
	}

	logger.Info("backup done")
	if r.URL.Query().Get("confirm") != "later" {
		recordBackup(m, r, uint64(b.Manifest.LastIndex))
	}
}

// confirmBackup records a backup that the client has stored and verified.
func (h *backupHandler) confirmBackup(w http.ResponseWriter, r *http.Request) {
	m, _, ok := h.router.node(w, r)
	if !ok {
		return
	}
	through, err := strconv.ParseUint(r.URL.Query().Get("through"), 10, 64)
	if err != nil {
		reply(w, http.StatusBadRequest, failure(errNoEntry))
		return
	}
	recordBackup(m, r, through)
	reply(w, http.StatusOK, struct{}{})
}

func recordBackup(m Member, r *http.Request, through uint64) {
	if keeps, ok := m.(interface {
		NoteBackup(through uint64, to string)
	}); ok {
		keeps.NoteBackup(through, clientOf(r))
	}
}

// deadlineWriter renews the write deadline before each write of a long response.
type deadlineWriter struct {
	w    io.Writer
	conn *http.ResponseController
}

func (p *deadlineWriter) Write(b []byte) (int, error) {
	p.conn.SetWriteDeadline(time.Now().Add(backupStall))
	return p.w.Write(b)
}

// Acknowledged asks the leader of a broker group for a log index at or above every request that has been acknowledged
// so far.
func (c Client) Acknowledged(ctx context.Context, group string) (uint64, error) {
	var b Boundary
	err := c.change(ctx, http.MethodGet, groupPath(group, "acknowledged"), nil, &b)
	return b.Index, err
}

// Backup downloads this member's data up to at least a log index. The result is an archive for raftlog.OpenBackup, and
// the caller must close it. Only reading it to the end shows that it is complete. A read fails if the member stalls.
func (c Client) Backup(ctx context.Context, group string, through uint64) (io.ReadCloser, error) {
	return openBackup(ctx, c, fmt.Sprintf("%s?through=%d", groupPath(group, "backup"), through))
}

// UnconfirmedBackup is Backup, but the group records the backup only when ConfirmBackup is called.
func (c Client) UnconfirmedBackup(ctx context.Context, group string, through uint64) (io.ReadCloser, error) {
	return openBackup(ctx, c, fmt.Sprintf("%s?through=%d&confirm=later", groupPath(group, "backup"), through))
}

// ConfirmBackup has the group record that a backup up to the entry through is stored and verified.
func (c Client) ConfirmBackup(ctx context.Context, group string, through uint64) error {
	return c.call(ctx, http.MethodPost, fmt.Sprintf("%s?through=%d", groupPath(group, "backup"), through), nil, &struct{}{})
}

func openBackup(ctx context.Context, c Client, path string) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	silence := time.AfterFunc(2*backupStall, func() { cancel(fmt.Errorf("admin port %s has sent nothing for %v", c.Address, 2*backupStall)) })
	resp, err := sendRequest(ctx, c, http.MethodGet, path, nil)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = decodeResponse(c, resp, nil)
		resp.Body.Close()
	}
	silence.Stop()
	if err != nil {
		cancel(nil)
		return nil, err
	}
	return &backupReader{resp.Body, ctx, cancel, silence}, nil
}

// backupReader reads a backup, and fails if the member stalls. Only time spent in Read counts as a stall.
type backupReader struct {
	body   io.ReadCloser
	ctx    context.Context
	cancel context.CancelCauseFunc
	stall  *time.Timer
}

func (c *backupReader) Read(b []byte) (int, error) {
	c.stall.Reset(2 * backupStall)
	n, err := c.body.Read(b)
	c.stall.Stop()
	if err != nil && err != io.EOF && c.ctx.Err() != nil {
		err = context.Cause(c.ctx)
	}
	return n, err
}

func (c *backupReader) Close() error {
	c.stall.Stop()
	c.cancel(nil)
	return c.body.Close()
}

// recordPlace notes where the broker group runs, so that a restore can tell whether it replaces the original.
func recordPlace(m *raftlog.BackupManifest, s broker.Status) {
	var members []string
	for _, member := range s.Raft.Members {
		members = append(members, member.ID.Name()+"="+member.Address)
	}
	m.Cluster = s.Catalog.Cluster
	m.NameServers = strings.Join(slices.Sorted(maps.Keys(s.NameServers)), " ")
	m.Members = strings.Join(members, " ")
}
