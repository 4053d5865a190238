package histories

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

func (h *history) wipeDisk() {
	n := oneOf(h.Rand, h.placement()[oneOf(h.Rand, h.groups)])
	h.crash(n)
	h.rejoin(n)
}

// wipeAndStart starts a node with an empty disk, and leaves the rest to the cluster.
func (h *history) wipeAndStart() {
	n := oneOf(h.Rand, h.placement()[oneOf(h.Rand, h.groups)])
	h.crash(n)
	h.note("%s starts with an empty disk", n.Name)
	n.Wipe()
	n.Boot()
	h.Pass(20 * time.Second)
}

// rejoin gives stopped nodes empty disks, and follows "A damaged member" in docs/recovery.md.
func (h *history) rejoin(nodes ...*node) {
	h.nodes = without(h.nodes, nodes...)
	h.Pass(10 * time.Second)
	for _, n := range nodes {
		n.Wipe()
		j := h.start(n, "raft rejoin --node %s --timeout 1m", n.Name)
		h.Pass(6 * time.Second)
		n.Boot()
		if j.wait() != nil {
			h.mustOn(n, "raft rejoin --node %s --timeout 1m", n.Name)
		}
		h.nodes = append(h.nodes, n)
	}
}

// lose allows the loss of what the broker groups have stored since a time, and lets them begin a new history.
func (h *history) lose(since time.Time, groups ...string) {
	for _, r := range h.readers() { // a running push consumer has passed the messages whose retries are lost
		r.topic.allow(func(reader string, m sent) bool { return reader == r.name && r.failsAtPoison() && isPoison(m.number) })
	}
	h.allow(func(_ string, m sent) bool { return m.last.After(since) && slices.Contains(groups, m.brokerGroup) })
	for _, group := range groups {
		h.watch.lineages.Delete(group)
	}
}

// loseGroup deletes the data of a broker group on all nodes, as when it is left out of a restore.
func (h *history) loseGroup(group string) {
	h.otherGroup()
	since, promote := time.Time{}, "cluster promote --without "+group
	if h.plan.has(tier) && h.Rand.IntN(2) == 0 {
		since, promote = time.Now(), "cluster promote"
		h.Pass(backupLoss)
	}
	h.crash(h.nodes...)
	h.note("%s loses its data", group)
	h.deleteData(group)
	h.lose(since, group)
	h.boot()
	h.Pass(20 * time.Second)
	if h.plan.has(tier) { // it waits beside its backup
		h.must("%s", promote)
	}
}

// recover stops two nodes of a broker group and returns them, after "A majority" in docs/recovery.md.
func (h *history) recover() (lost []*node) {
	placement := h.placement()
	lost = placement[oneOf(h.Rand, h.groups)]
	lost = without(lost, oneOf(h.Rand, lost))
	since := time.Now().Add(-time.Second) // a healthy follower lags by less
	h.crash(lost...)
	h.nodes = without(h.nodes, lost...)
	var survivors []*node
	for _, group := range h.groups {
		if left := without(placement[group], lost...); len(left) == 1 {
			h.crash(left[0])
			h.lose(since, group)
			survivors = append(without(survivors, left[0]), left[0])
		}
	}
	for _, n := range survivors { // the routing checker fails if this recovers any other broker group
		if len(survivors) == 1 {
			h.mustOn(n, "raft recover --node %s --yes", n.Name)
		} else {
			h.mustOn(n, "raft recover --node %s --yes --lost %s,%s", n.Name, lost[0].Name, lost[1].Name)
		}
	}
	h.boot()
	return lost
}

// visit runs machines that should have stayed off. Meanwhile a NameServer restarts.
func (h *history) visit(nodes []*node) {
	h.note("%s start again", namesOf(nodes))
	for _, n := range nodes {
		n.Boot()
	}
	h.Pass(20 * time.Second)
	h.outage(h.nameServers[0])
	h.Pass(20 * time.Second)
	h.crash(nodes...)
}

func (h *history) oldMajorityReturns() {
	lost := h.recover()
	h.Pass(10 * time.Second)
	h.visit(lost)
	h.rejoin(lost...)
}

func (h *history) formerMachinesReturn(wiped bool) {
	if len(h.former) == 0 {
		h.removeNodes(h.anyNode())
	}
	for _, n := range h.former {
		if wiped {
			n.Wipe()
		}
	}
	h.visit(h.former)
}

// backUp returns the backup file of each broker group.
func (h *history) backUp() map[string]string {
	dir, files := vfs.MemDir(h.T), map[string]string{}
	for _, group := range h.groups {
		files[group] = filepath.Join(dir, group+".tar")
		h.must("backup create %s --group %s", files[group], group)
	}
	return files
}

// restoreFiles follows "The cluster, from backup files" in docs/recovery.md.
func (h *history) restoreFiles() {
	since, line := time.Now(), "backup restore"
	files := h.backUp()
	h.Pass(h.upTo(10 * time.Second))
	h.crash(h.nodes...)
	for _, group := range h.groups {
		line += " " + files[group]
		h.deleteData(group)
	}
	if h.plan.has(tier) {
		line += " --take-over"
	}
	h.insist(func() error { return h.restoreAsTold(h.try("%s", line)) })
	h.lose(since, h.groups...)
	h.boot()
}

var restoreAdvice = regexp.MustCompile(`on the machine of \S+ \((\S+)\): raftmq backup restore -c \S+(.*)`)

// restoreAsTold runs the commands that a refused restore names. It returns any other error.
func (h *history) restoreAsTold(refusal error) error {
	if refusal == nil || !restoreAdvice.MatchString(refusal.Error()) {
		return refusal
	}
	for _, advice := range restoreAdvice.FindAllStringSubmatch(refusal.Error(), -1) {
		h.mustOn(h.machineAt(advice[1]), "backup restore%s", advice[2])
	}
	return nil
}

// backupLoss is how much a restore from the bucket may lose.
const backupLoss = tierInterval + 10*time.Second

// loseAllMachines replaces the nodes by empty ones, which do not run yet.
func (h *history) loseAllMachines() {
	h.Pass(backupLoss) // so that the backup has the earlier actions
	since := time.Now().Add(-backupLoss)
	h.crash(h.nodes...)
	h.created, h.former = 0, nil
	h.nodes = []*node{h.newNode(), h.newNode(), h.newNode()}
	h.lose(since, h.groups...)
}

// restoreBucket loses all machines, and follows "The cluster, from the bucket" in docs/recovery.md on new ones.
// With startFirst, the empty nodes run for a while before the operator arrives.
func (h *history) restoreBucket(startFirst bool) {
	h.loseAllMachines()
	if startFirst {
		h.visit(h.nodes)
	}
	h.mustOn(h.nodes[0], "backup restore --from-bucket")
	h.boot()
}

// promote loses all machines, and follows docs/backup.md on new ones.
func (h *history) promote() {
	h.loseAllMachines()
	h.config.Bootstrap = false
	h.boot()
	h.must("cluster promote")
}

// spareSite returns stopped machines with a copy of the cluster file, in which the nodes and NameServers are others.
func (h *history) spareSite() *site {
	c := h.config
	c.Brokers = slices.Clone(c.Brokers)
	for i := range c.Brokers {
		peers := slices.Clone(c.Brokers[i].Peers)
		for j, p := range peers {
			peers[j].Raft, peers[j].Client = strings.Replace(p.Raft, production, spare, 1), strings.Replace(p.Client, production, spare, 1)
		}
		c.Brokers[i].Peers = peers
	}
	s := newSite(h.world, spare, c)
	s.user = h.user
	return s
}

// useCopy restores a copy of the cluster, deletes a topic in it, and stops it. Unless it is a rehearsal, the restore
// may be refused. Nothing may affect the original.
func (h *history) useCopy(s *site, restore string) {
	h.note("on the spare machines:")
	if s.config.Tier.Rehearsal {
		s.mustOn(s.nodes[0], "backup restore %s", restore)
	} else if s.start(s.nodes[0], "backup restore %s", restore).wait() != nil {
		return
	}
	h.runCopy(s)
}

func (h *history) runCopy(s *site) {
	s.boot()
	h.Pass(20 * time.Second)
	_ = s.try("cluster adopt")
	_ = s.try("topic delete %s --yes", oneOf(h.Rand, h.topics).name)
	h.Pass(tierInterval)
	h.crash(slices.Concat(s.nodes, s.nameServers)...)
}

func (h *history) copyFromFiles() {
	s, files, list := h.spareSite(), h.backUp(), ""
	for _, g := range s.config.Brokers {
		list += " " + files[g.Name]
	}
	h.useCopy(s, list)
}

// copyOfOneGroup restores a broker group on a spare machine, with a file that still has production's catalog group.
func (h *history) copyOfOneGroup() {
	group := h.otherGroup()
	s, catalog := h.spareSite(), h.config.Brokers[0]
	catalog.Peers = slices.Clone(catalog.Peers)
	for i := range catalog.Peers {
		catalog.Peers[i].ID = "production-" + catalog.Peers[i].ID
	}
	copied := s.config.Brokers[0]
	copied.Name, catalog.Raft.PreferredLeader = group, ""
	copied.Peers, s.nodes = copied.Peers[:1], s.nodes[:1] // empty nodes would find production, and refuse to start
	s.config.Brokers = []config.Broker{catalog, copied}
	s.config.Tier = config.Default().Tier
	s.mustOn(s.nodes[0], "backup restore %s", h.backUp()[group])
	h.runCopy(s)
}

func (h *history) copyFromBucket(rehearsal bool) {
	h.Pass(tierInterval)
	s, flags := h.spareSite(), "--from-bucket"
	s.config.Tier.Rehearsal = rehearsal
	if rehearsal {
		flags += " --read-only"
	}
	h.useCopy(s, flags)
}
