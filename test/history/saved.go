package history

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// File is the name of a saved history in the directory of a failure.
const File = "history.jsonl"

// line is one line of a saved history: one of its fields is set.
type line struct {
	Setting      *Setting       `json:"setting,omitempty"`
	Send         *Send          `json:"send,omitempty"`
	Read         *Read          `json:"read,omitempty"`
	Ask          *Ask           `json:"ask,omitempty"`
	Lease        *Lease         `json:"lease,omitempty"`
	Holding      *Holding       `json:"holding,omitempty"`
	List         *List          `json:"list,omitempty"`
	Subscription *Subscription  `json:"subscription,omitempty"`
	Content      *contentOf     `json:"content,omitempty"`
	Trouble      *Trouble       `json:"trouble,omitempty"`
	Fault        *Trouble       `json:"fault,omitempty"`
	Reign        *time.Duration `json:"reign,omitempty"`
	Rollback     *Rollback      `json:"rollback,omitempty"`
	Consumer     *Consumer      `json:"consumer,omitempty"`
	Event        string         `json:"event,omitempty"`
	Problem      *Problem       `json:"problem,omitempty"`
}

type contentOf struct {
	Node  string
	Queue int32
	Content
}

// each calls do for every line of the history.
func (h *History) each(do func(line)) {
	do(line{Setting: &h.Setting})
	for _, s := range h.Sends {
		do(line{Send: s})
	}
	for _, s := range h.Others {
		do(line{Send: s})
	}
	for _, r := range h.Reads {
		do(line{Read: r})
	}
	for _, a := range h.Asks {
		do(line{Ask: a})
	}
	for _, l := range h.Leases {
		do(line{Lease: l})
	}
	for _, one := range h.Holdings {
		do(line{Holding: one})
	}
	for _, l := range h.Lists {
		do(line{List: l})
	}
	for _, s := range h.Subscriptions {
		do(line{Subscription: s})
	}
	for node, queues := range h.Final {
		for q, c := range queues {
			do(line{Content: &contentOf{node, q, c}})
		}
	}
	for _, t := range h.Troubles {
		do(line{Trouble: &t})
	}
	for _, f := range h.Faults {
		do(line{Fault: &f})
	}
	for _, at := range h.Reigns {
		do(line{Reign: &at})
	}
	for _, r := range h.Rollbacks {
		do(line{Rollback: &r})
	}
	for _, c := range h.Consumers {
		do(line{Consumer: &c})
	}
	for _, e := range h.Events {
		do(line{Event: e})
	}
	for _, p := range h.Problems {
		do(line{Problem: &p})
	}
}

// add is the inverse.
func (h *History) add(l line) {
	switch {
	case l.Setting != nil:
		h.Setting = *l.Setting
	case l.Rollback != nil:
		h.Rollbacks = append(h.Rollbacks, *l.Rollback)
	case l.Consumer != nil:
		h.Consumers = append(h.Consumers, *l.Consumer)
	case l.Send != nil:
		h.Send(l.Send)
	case l.Read != nil:
		h.Read(l.Read)
	case l.Ask != nil:
		h.Asks = append(h.Asks, l.Ask)
	case l.Lease != nil:
		h.Leases = append(h.Leases, l.Lease)
	case l.Holding != nil:
		h.Holdings = append(h.Holdings, l.Holding)
	case l.List != nil:
		h.Lists = append(h.Lists, l.List)
	case l.Subscription != nil:
		h.Subscriptions = append(h.Subscriptions, l.Subscription)
	case l.Content != nil:
		h.Drained(l.Content.Node, l.Content.Queue, l.Content.Content)
	case l.Trouble != nil:
		h.Troubles = append(h.Troubles, *l.Trouble)
	case l.Fault != nil:
		h.Faults = append(h.Faults, *l.Fault)
	case l.Reign != nil:
		h.Reigns = append(h.Reigns, *l.Reign)
	case l.Problem != nil:
		h.Problems = append(h.Problems, *l.Problem)
	case l.Event != "":
		h.Events = append(h.Events, l.Event)
	}
}

// Write writes the history as lines of JSON.
func (h *History) Write(w io.Writer) (err error) {
	b := bufio.NewWriter(w)
	e := json.NewEncoder(b)
	h.each(func(l line) { err = errors.Join(err, e.Encode(l)) })
	return errors.Join(err, b.Flush())
}

// Load reads what Write wrote. It passes over what it does not know: another version of this package may have written
// it.
func Load(name string) (*History, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	h := New()
	for d := json.NewDecoder(bufio.NewReader(f)); ; {
		var l line
		if err := d.Decode(&l); err == io.EOF {
			return h, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		h.add(l)
	}
}

// Keep writes into dir what a failure leaves of a history: itself, its pictures for K17, and what was done and found as
// text.
func (h *History) Keep(dir string, found []Problem) error {
	var problems []string
	for _, p := range found {
		problems = append(problems, p.String())
	}
	err := errors.Join(
		os.WriteFile(filepath.Join(dir, "problems.txt"), []byte(strings.Join(problems, "\n")+"\n"), 0o644),
		os.WriteFile(filepath.Join(dir, "faults.txt"), []byte(strings.Join(h.Events, "\n")+"\n"), 0o644),
		h.draw(dir))
	f, err2 := os.Create(filepath.Join(dir, File))
	if err2 != nil {
		return errors.Join(err, err2)
	}
	return errors.Join(err, h.Write(f), f.Close())
}
