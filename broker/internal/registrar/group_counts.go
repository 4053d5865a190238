package registrar

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path"
	"strconv"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// groupCountsFile, in the member's directory, is a JSON object with the number of broker groups by NameServer address.
const groupCountsFile = "nameserver-groups"

// GroupCounts keeps protocol.RegisterGroupCountField across a restart of the member, for the NameServers that its
// cluster shares with others. When everything restarts, they then wait for a cluster that takes longer to recover.
//
// It stores the highest number of a run, because the other clusters may have been stopped just before this one. A
// cluster that is gone for good is thus waited for once more.
type GroupCounts struct {
	fs     vfs.FS
	dir    string
	logger hclog.Logger

	mu      wait.Lock
	counts  map[string]int  // as in the file
	renewed map[string]bool // the NameServers that have told a number in this run
}

// LoadGroupCounts reads the file in dir. Without a readable one the member remembers nothing, like a new one.
func LoadGroupCounts(fsys vfs.FS, dir string, logger hclog.Logger) *GroupCounts {
	c := &GroupCounts{fs: fsys, dir: dir, logger: logger, mu: wait.NewLock(), renewed: map[string]bool{}}
	f, err := fsys.Open(path.Join(dir, groupCountsFile))
	if err == nil {
		err = errors.Join(json.NewDecoder(io.NewSectionReader(f, 0, 1<<20)).Decode(&c.counts), f.Close())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("cannot read how many broker groups the name servers had", "error", err)
	}
	if c.counts == nil {
		c.counts = map[string]int{}
	}
	return c
}

func (c *GroupCounts) get(addr string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts[addr]
}

// raise records the number that a NameServer has told, or 0 if it is not shared.
func (c *GroupCounts) raise(addr string, count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.renewed[addr] {
		count = max(count, c.counts[addr])
	}
	c.renewed[addr] = true
	if count == c.counts[addr] {
		return
	}
	c.counts[addr] = count
	err := vfs.Replace(c.fs, path.Join(c.dir, groupCountsFile), func(f vfs.File) error {
		text, _ := json.Marshal(c.counts) // numbers by name always encode
		_, err := f.WriteAt(text, 0)
		return errors.Join(err, f.Sync())
	})
	if err = errors.Join(err, c.fs.SyncDir(c.dir)); err != nil {
		c.logger.Warn("cannot save how many broker groups the name server has", "nameServer", addr, "error", err)
	}
}

// noteGroupCount remembers how many broker groups the NameServer has.
func (g *Registrar) noteGroupCount(ns *nameServer, resp *remoting.Command) {
	text, told := resp.Ext.Get(protocol.RegisterGroupCountField)
	count, _ := strconv.Atoi(text) // 0 says nothing
	switch {
	case !told:
		ns.groupCount = protocol.GroupCountUnknown
	case count > 0:
		ns.groupCount = count
		if isShared := ns.roster.size > 0 && count > ns.roster.size; !isShared {
			count = 0
		}
		g.Counts.raise(resolve.NameOf(ns.addr), count)
	}
}
