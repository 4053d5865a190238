package raftlog

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// takeBackup copies a member up to an entry at least.
func takeBackup(t *testing.T, tn *testNode, through offset.Index) []byte {
	t.Helper()
	b, err := tn.node.Backup(t.Context(), through, "v0")
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	var out bytes.Buffer
	if err := b.Write(&out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// listener is a BackupVisitor that counts.
type listener struct{ images, entries int }

func (l *listener) Image(offset.Index, io.Reader) error {
	l.images++
	return nil
}

func (l *listener) Entry(offset.Physical, commitlog.Entry) error {
	l.entries++
	return nil
}

// restoreTo restores a backup as the first member of a cluster that has not begun.
func restoreTo(c *testCluster, backup []byte) (ServerID, error) {
	name := c.peers[0].Name
	if c.nodes[name] == nil {
		c.wipe(name)
	}
	r, err := OpenBackup(bytes.NewReader(backup))
	if err != nil {
		return "", err
	}
	return r.Restore(Options{FS: c.nodes[name].fs, Dir: "data", RealDir: c.nodes[name].real, Group: "g", Name: name, Peers: c.peers, SegmentBytes: 64 << 10})
}

// TestABackupBecomesAnotherGroup: a copy of a follower that goes on receiving is founded anew under other names, and
// has all that was acknowledged before.
func TestABackupBecomesAnotherGroup(t *testing.T) {
	for name, cut := range map[string]bool{"from the first entry": false, "from an image": true} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, old *testCluster) {
				want := old.sendTexts("a", 40)
				first := old.boundary()
				want = append(want, old.sendTexts("b", 40)...)
				if cut {
					old.retainFrom(first)
				}
				begun := old.leader().node.Status().AppliedIndex
				backup := takeBackup(t, old.followers()[0], begun)
				old.sendTexts("later", 10)

				c := newTestCluster(t, "m0", "m1", "m2", "m3")
				c.net = old.net
				id, err := restoreTo(c, backup)
				if err != nil {
					t.Fatal(err)
				}
				if _, err := restoreTo(c, backup); !errors.Is(err, fs.ErrExist) {
					t.Errorf("restored twice: %v", err)
				}
				for _, p := range c.peers {
					c.start(p.Name)
				}
				c.waitLeader()
				want = append(want, c.sendTexts("new", 10)...)
				contains(t, c.converged(10*time.Second), want)
				if s := c.nodes["m0"].node.Status(); s.Self != id || len(s.Members) != 4 || s.Term < recoveryTerms {
					t.Errorf("the restored member: %+v", s)
				}
				err = c.leader().node.AddMember(t.Context(), "n1", "n1:"+testPort, true)
				if err == nil || !strings.Contains(err.Error(), "another broker group") {
					t.Errorf("a member of the old group was taken: %v", err)
				}
				c.kill("m0")
				c.waitLeader()
				want = append(want, c.sendTexts("without the first", 3)...)
				contains(t, c.converged(10*time.Second), want)
			})
		})
	}
}

// TestARestoreThatIsInterrupted: a crash before the first start is over, and a leader that dies while the others
// receive, lose nothing.
func TestARestoreThatIsInterrupted(t *testing.T) {
	bubble(t, func(t *testing.T, old *testCluster) {
		want := old.sendTexts("a", 20)
		old.retainFrom(old.boundary())
		want = append(want, old.sendTexts("b", 200)...)
		backup := takeBackup(t, old.leader(), 0)
		c := newTestCluster(t, "n0", "n1", "n2") // the same names, elsewhere
		if _, err := restoreTo(c, backup); err != nil {
			t.Fatal(err)
		}
		c.start("n0")
		c.pass(time.Second) // it waits for the others
		c.kill("n0")
		for _, p := range c.peers {
			c.start(p.Name)
		}
		for part := range time.Duration(5) {
			c.until("a leader", 30*time.Second, func() bool { return c.leader() != nil })
			c.pass(part * 500 * time.Microsecond) // the others have a part
			c.kill("n0")
			c.pass(time.Second)
			c.start("n0")
		}
		c.waitLeader()
		contains(t, c.converged(10*time.Second), want)
	})
}

// TestAGroupGoesBackToABackup under its own name and addresses. As long as others run over their old directories the
// restored member says what is to be done, and the old group is not disturbed.
func TestAGroupGoesBackToABackup(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		want := c.sendTexts("a", 20)
		backup := takeBackup(t, c.leader(), 0)
		c.sendTexts("a mistake", 20)
		c.kill("n0")
		c.wipe("n0")
		if _, err := restoreTo(c, backup); err != nil {
			t.Fatal(err)
		}
		n0 := c.start("n0")
		c.until("it says what is in the way", 5*time.Second, func() bool { return strings.Contains(n0.node.Status().Waiting, "move its directory away") })
		c.waitLeader()
		c.sendTexts("to the old group", 3)
		for _, name := range []string{"n1", "n2"} {
			c.kill(name)
			c.wipe(name)
			c.start(name)
		}
		c.waitLeader()
		got := c.converged(10 * time.Second)
		contains(t, got, want)
		for _, text := range got {
			if strings.HasPrefix(text, "a mistake") || strings.HasPrefix(text, "to the old group") {
				t.Fatalf("%q came back", text)
			}
		}
	})
}

// TestARestoredMemberGoesOnAlone if the others of its group will never come.
func TestARestoredMemberGoesOnAlone(t *testing.T) {
	bubble(t, func(t *testing.T, old *testCluster) {
		want := old.sendTexts("a", 20)
		c := newTestCluster(t, "n0", "n1", "n2")
		if _, err := restoreTo(c, takeBackup(t, old.leader(), 0)); err != nil {
			t.Fatal(err)
		}
		s, err := openSurvivor(c.nodes["n0"])
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(s.Recover(), s.Close()); err != nil {
			t.Fatal(err)
		}
		n0 := c.start("n0")
		c.until("it leads alone", time.Second, n0.node.LeaseValid)
		contains(t, c.converged(time.Second), want)
	})
}

// TestRetentionWaitsForABackup: the log is cut when the backup is closed.
func TestRetentionWaitsForABackup(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 40)
		first := c.boundary()
		c.converged(time.Second)
		f := c.followers()[0]
		b, err := f.node.Backup(t.Context(), first, "v0")
		if err != nil {
			t.Fatal(err)
		}
		c.send(retainRecord(first))
		c.pass(5 * time.Second)
		var out bytes.Buffer
		if err := errors.Join(b.Write(&out), b.Close(), b.Close()); err != nil {
			t.Error(err)
		}
		c.until("the log to be cut", 5*time.Second, func() bool { return f.node.Status().FirstIndex == first })
		if err := b.Write(&out); !errors.Is(err, commitlog.ErrNotFound) {
			t.Errorf("a log that was cut is copied: %v", err)
		}
	})
}

// TestABackupThatIsNotWhole: cut anywhere, or with any byte changed, it is refused, and nothing is left that looks like
// a member.
func TestABackupThatIsNotWhole(t *testing.T) {
	bubble(t, func(t *testing.T, old *testCluster) {
		old.sendTexts("a", 5)
		old.retainFrom(old.boundary())
		old.sendTexts("b", 3)
		whole := takeBackup(t, old.leader(), 0)
		verify := func(b []byte) error {
			r, err := OpenBackup(bytes.NewReader(b))
			if err == nil {
				err = r.Verify(&listener{})
			}
			return err
		}
		if err := verify(whole); err != nil {
			t.Fatal(err)
		}
		content := bytes.LastIndex(whole, []byte("  log\n")) + len("  log\n") // then come the zeros that end a tar
		for n := 0; n < content; n += 61 {
			if err := verify(whole[:n]); !errors.Is(err, ErrBackup) {
				t.Fatalf("cut after %d bytes: %v", n, err)
			}
		}
		c := newTestCluster(t, "m0")
		if _, err := restoreTo(c, whole[:content/2]); !errors.Is(err, ErrBackup) {
			t.Errorf("restored a half: %v", err)
		}
		if _, err := c.nodes["m0"].fs.Stat("data"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("half a member is left: %v", err)
		}
		if _, err := restoreTo(c, whole); err != nil {
			t.Errorf("after half a restore: %v", err)
		}
		newer := bytes.Replace(whole, []byte(`"format": 1`), []byte(`"format": 2`), 1)
		if err := verify(newer); !errors.Is(err, ErrBackup) || !strings.Contains(err.Error(), "raftmq v0") {
			t.Errorf("a newer format: %v", err)
		}
		if r, err := OpenBackup(bytes.NewReader(whole)); err != nil {
			t.Error(err)
		} else {
			r.Manifest.Level = 99
			_, err := r.Restore(Options{FS: vfs.NewMem(), Dir: "data", RealDir: vfs.MemDir(t), Name: "m0", Peers: c.peers})
			if !errors.Is(err, ErrBackup) || !strings.Contains(err.Error(), "level 99") {
				t.Errorf("a higher level: %v", err)
			}
		}
	})
}
