package raftlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/raftlog/internal/smallfile"
)

const quarantineFile = "quarantined"

// quarantineMark says that a directory must not be used any more. Whoever starts over it is told why.
type quarantineMark struct {
	Since  time.Time
	Reason string
	// Successor is the lineage that has replaced the member's, if that is the reason.
	Successor string `json:",omitempty"`
}

// quarantine writes down why the directory must not be used any more, and returns the error with which its member ends. It does not wait longer
// for the disk than the watchdog does: one that has damaged a record may hang as well.
func (d *directory) quarantine(why error, logger hclog.Logger) error {
	written := make(chan error, 1)
	go func() {
		d.changing <- struct{}{} // concurrent writers would share a temporary file
		defer func() { <-d.changing }()
		mark := quarantineMark{Since: time.Now().UTC().Truncate(time.Second), Reason: why.Error()}
		if superseded := (*supersededError)(nil); errors.As(why, &superseded) {
			mark.Successor = superseded.successor
		}
		content, err := json.Marshal(mark)
		if err == nil {
			err = smallfile.Write(d.fs, path.Join(d.dir, quarantineFile), content)
		}
		written <- err
	}()
	var err error
	select {
	case err = <-written:
	case <-time.After(stallFatal):
		err = errors.New("the disk does not answer")
	}
	if err != nil {
		logger.Error("quarantine marker not written; the next start may not detect the quarantine", "error", err)
	}
	return fmt.Errorf("%w: %w", ErrQuarantined, why)
}

// checkQuarantine refuses a directory that was quarantined while its member ran. successor is that of openDirectory.
func (d *directory) checkQuarantine(successor *string) error {
	name := path.Join(d.dir, quarantineFile)
	content, ok, err := smallfile.Read(d.fs, name)
	switch {
	case errors.Is(err, smallfile.ErrDamaged):
		return fmt.Errorf("%w: %w", ErrQuarantined, err)
	case err != nil || !ok:
		return err
	}
	var mark quarantineMark
	if err := json.Unmarshal(content, &mark); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrQuarantined, name, err)
	}
	why := errors.New(mark.Reason)
	if mark.Successor != "" && successor != nil {
		*successor = mark.Successor
		return nil
	} else if mark.Successor != "" {
		why = &supersededError{mark.Successor, mark.Reason}
	}
	return fmt.Errorf("%w since %s: %w", ErrQuarantined, mark.Since.Format(time.RFC3339), why)
}
