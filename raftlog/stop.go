package raftlog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/awake"
)

const (
	handOverMax = 3 * time.Second // a planned stop waits no longer for another leader
	abandonMax  = time.Second     // after a fatal error storage calls may hang for ever
	// stopMax bounds a planned stop. What hangs then, a disk that does not answer above all, is no longer watched by the
	// watchdog.
	stopMax = 25 * time.Second
)

// fate records why a member ends: its first fatal error, or a request to stop.
type fate struct {
	log func(error) // says what has failed
	cut func()      // ends the member's traffic

	failed  context.Context // ends with the first fail
	failure error           // set before failed ends
	cancel  context.CancelFunc
	failing sync.Once
	stopped chan struct{} // closed when raft is about to end
	ending  sync.Once
	step    atomic.Pointer[string] // the step of the stop that is under way
}

func newFate(log func(error), cut func()) *fate {
	f := &fate{log: log, cut: cut, stopped: make(chan struct{})}
	f.failed, f.cancel = context.WithCancel(context.Background())
	return f
}

// fail records the first fatal error, stops this member's traffic and makes Run return.
func (f *fate) fail(err error) {
	f.failing.Do(func() {
		f.log(err)
		f.failure = err
		f.cancel()
		f.cut()
	})
}

// stop tells those who wait for something that the member ends.
func (f *fate) stop() { f.ending.Do(func() { close(f.stopped) }) }

// enters notes which step of the stop is under way.
func (f *fate) enters(step string) { f.step.Store(&step) }

// shutDown ends the member:
//
//  1. Leadership is handed over while proposals go on being answered; new ones are refused.
//  2. What was proposed is answered.
//  3. The raft instance ends; its last entries are applied.
//  4. Connections close.
//  5. The state checkpoints, log and stable store close, the directory is unlocked.
//
// After a fatal error it skips the first two, and gives up what hangs. A planned stop that takes longer than stopMax
// has become one.
func (n *Node) shutDown(clean bool, cancel context.CancelFunc) error {
	ended := make(chan error, 1)
	go func() { ended <- n.end(clean, cancel) }()
	clock := awake.New(2 * time.Second)
	began := clock.Now()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case err := <-ended:
			return err
		case <-tick.C:
			if clock.Since(began) >= stopMax {
				n.fate.fail(fmt.Errorf("FATAL the member cannot shut down: %s is stuck", *n.fate.step.Load()))
			}
		case <-n.fate.failed.Done():
			select {
			case <-ended:
			case <-time.After(abandonMax):
				n.logger.Error("storage is not responding; stopping without waiting for it")
			}
			return n.fate.failure
		}
	}
}

func (n *Node) end(clean bool, cancel context.CancelFunc) error {
	n.fate.enters("the leadership transfer")
	n.proposer.refuse()
	if clean && n.store.isOpen() {
		n.handOver()
	}
	n.fate.enters("the completion of proposals")
	n.settle()
	n.fate.enters("raft")
	n.fate.stop()
	n.engine.end()
	n.fate.enters("the background work")
	cancel()
	n.loops.Wait()
	n.fate.enters("a connection")
	n.net.Close()
	n.fate.enters("the closing of log and state")
	return n.release()
}

// handOver gives leadership away, if this member has it and there is another voter.
func (n *Node) handOver() {
	if in := n.engine.running(); in == nil || !in.leads() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handOverMax)
	defer cancel()
	if err := n.members.transfer(ctx, ""); err != nil && !errors.Is(err, ErrNoMember) {
		n.logger.Warn("leadership transfer failed", "error", err)
	}
}

// settle waits until every proposal is answered. It must not be skipped: raft leaves proposals that are committed and
// not yet applied without an answer when it is shut down. A leader that has no quorum steps down after its lease, so it
// ends; only after a fatal error, with storage that hangs, it is given up.
func (n *Node) settle() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stop := context.AfterFunc(n.fate.failed, func() {
		time.AfterFunc(abandonMax/2, cancel)
	})
	defer stop()
	n.proposer.drain(ctx)
}

// release closes what Open took.
func (n *Node) release() error {
	var errs []error
	if n.store.isOpen() {
		if err := n.opts.Applier.Stop(); err != nil {
			errs = append(errs, fmt.Errorf("state: %w", err))
		}
		errs = append(errs, n.store.close())
	}
	return errors.Join(append(errs, n.dir.Close())...)
}

// Close releases what Open took, of a Node on which Run was never called.
func (n *Node) Close() error {
	if n.ran.Swap(true) {
		return errors.New("BUG: Close of a Node that runs or ran")
	}
	n.fate.stop()
	n.net.Close()
	return n.release()
}
