package namesrv

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// kvWritesMax bounds the changes that wait for their turn.
	kvWritesMax = 1024
	// kvLeaderWait is how long a change waits for a leader. Clients give up after 3 s.
	kvLeaderWait = 2500 * time.Millisecond
	// kvStoreTimeout is how long a leader may take to store a change.
	kvStoreTimeout = 10 * time.Second
	kvRetryPause   = 50 * time.Millisecond
	// kvHandOverPause follows a hand-over that has failed.
	kvHandOverPause = 10 * time.Second
)

// kvChange puts or deletes one entry.
type kvChange struct {
	namespace, key, value string
	deletes               bool
}

// kvWrite is a client's change.
type kvWrite struct {
	kvChange
	request  *remoting.Request
	deadline time.Time // the end of the wait for a leader
}

// brokersDue says what a NameServer still expects after its start.
type brokersDue struct {
	none bool // the broker groups have registered
	soon bool // it has started so recently that living brokers may not have noticed
}

// run makes the clients' changes one at a time, and in between hands unstored changes over to the brokers. It returns
// when ctx ends. Only this goroutine changes unstoredPuts and unstoredDeletes, so a hand-over never overwrites a later
// change that came through this NameServer.
func (k *kvService) run(ctx context.Context, due func() brokersDue) {
	var pending []kvChange
	var paused <-chan time.Time
	always := make(chan struct{})
	close(always)

	for {
		if len(pending) == 0 && paused == nil {
			pending = k.unstored()
		}
		var next <-chan struct{}
		if len(pending) > 0 {
			next = always
		}

		select {
		case <-ctx.Done():
			return
		case <-k.changed:
		case <-paused:
			paused = nil
		case w := <-k.writes:
			k.serve(ctx, w, due)
			pending = nil // the write may have superseded one of them
		case <-next:
			if err := k.store(ctx, pending[0]); err == nil {
				k.logger.Info("KV entry handed over to the brokers", "namespace", pending[0].namespace, "key", pending[0].key)
			} else if paused == nil {
				k.logger.Warn("KV entry is still in memory only", "namespace", pending[0].namespace, "key", pending[0].key, "error", err)
				paused = time.After(kvHandOverPause)
			}
			pending = pending[1:]
		}
	}
}

// unstored returns the changes to hand over, or nil while there is no leader to take them.
func (k *kvService) unstored() (changes []kvChange) {
	if leaders, err := k.leaders(); err != nil || len(leaders) == 0 {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for i, table := range []namesrvkv.Table{k.unstoredDeletes, k.unstoredPuts} {
		for namespace, entries := range table {
			for key, value := range entries {
				changes = append(changes, kvChange{namespace, key, value, i == 0})
			}
		}
	}
	return changes
}

// serve makes a client's change and answers it.
func (k *kvService) serve(ctx context.Context, w kvWrite, due func() brokersDue) {
	defer w.request.Recover()
	replicated, err := k.write(ctx, w, due)
	if err != nil {
		w.request.Reply(reply(err))
		return
	}
	what := "KV entry put"
	if w.deletes {
		what = "KV entry deleted"
	}
	k.logger.Info(what, "namespace", w.namespace, "key", w.key, "replicated", replicated)
	w.request.Reply(&remoting.Command{})
}

// write has the brokers store a change, and retries until its deadline. It keeps the change in memory if no
// registration names a broker group for that.
func (k *kvService) write(ctx context.Context, w kvWrite, due func() brokersDue) (replicated bool, err error) {
	for ; ; wait.Sleep(ctx, kvRetryPause) {
		if err := k.checkCaps(w.kvChange); err != nil {
			return false, err
		}
		late, brokers := !time.Now().Before(w.deadline) || ctx.Err() != nil, due()
		err := k.store(ctx, w.kvChange)
		var refused *refusal
		switch {
		case errors.Is(err, errNoKVGroup):
			if late || !brokers.soon {
				return false, k.keepInMemory(w.kvChange, brokers.none)
			}
		case late || !errors.As(err, &refused) || refused.code != protocol.ServiceNotAvailable:
			return true, err
		}
	}
}

var errNoKVGroup = errors.New("no broker group stores the KV entries")

func unavailable(format string, args ...any) error {
	return &refusal{protocol.ServiceNotAvailable, fmt.Sprintf(format, args...)}
}

// leaders returns the copies, or an error if the leader of one is not connected.
func (k *kvService) leaders() (leaders []kvCopy, _ error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, c := range k.copies {
		if c.conn == nil || c.conn.Closed() {
			return nil, unavailable("broker group %s, which stores the KV entries, has no leader at this NameServer", c.group)
		}
		leaders = append(leaders, *c)
	}
	return leaders, nil
}

// store returns nil once the brokers have replicated a change and have sent a table with it.
func (k *kvService) store(ctx context.Context, c kvChange) error {
	leaders, err := k.leaders()
	if err != nil {
		return err
	} else if len(leaders) == 0 {
		return errNoKVGroup
	}

	ctx, cancel := context.WithTimeout(ctx, kvStoreTimeout)
	defer cancel()
	for _, leader := range leaders {
		req := &remoting.Command{Code: namesrvkv.CodeWrite, Body: namesrvkv.Table{c.namespace: {c.key: c.value}}.Encode()}
		if c.deletes {
			req.Ext = req.Ext.Set(namesrvkv.DeleteField, "true")
		}
		resp, err := leader.conn.Invoke(ctx, req)
		if err == nil && resp.Code != protocol.Success {
			return &refusal{resp.Code, resp.Remark}
		}
		if err == nil {
			err = k.awaitVersion(ctx, leader.group, resp.Ext)
		}
		if err != nil {
			return unavailable("broker group %s may or may not have stored the change: %v", leader.group, err)
		}
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	k.forgetLocked(c)
	return nil
}

// awaitVersion waits until the copy of a broker group has the version that a response names.
func (k *kvService) awaitVersion(ctx context.Context, group string, ext protocol.Fields) error {
	version, err := kvVersion(ext)
	for err == nil {
		k.mu.Lock()
		c := k.copyLocked(group)
		arrived := c != nil && c.version >= version
		k.mu.Unlock()
		if arrived {
			break
		}
		select {
		case <-k.changed:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

func kvVersion(ext protocol.Fields) (uint64, error) {
	text, _ := ext.Get(namesrvkv.VersionField)
	version, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s %.64q is not a number", namesrvkv.VersionField, text)
	}
	return version, nil
}
