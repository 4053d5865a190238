package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/founding"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

type restoreCommand struct {
	settings          command.Settings
	group, node, data string
	keepOffsets       bool
	takeOver          bool
	bucket            bucketFlags
}

func newRestore(env command.Environment) *cobra.Command {
	o := &restoreCommand{settings: command.Settings{Env: env}}
	cmd := &cobra.Command{
		Use:   "restore FILE... -c CLUSTER-FILE",
		Short: "Create new broker groups from backups",
		Long: `Create the data directory of a broker group's first member from a backup. Run the command on the machine of
the first node, before any node of the broker group has been started. Then start all nodes: the others
replicate from the first, and clients are served as soon as a majority has the data.

The cluster file may give the broker group a different name, nodes and addresses. Topics and messages are
preserved, and consumers resume from their stored offsets.

On a node of the original cluster, or with one of its NameServers, the restored broker group replaces the
original, whose members stop serving. While the original runs, that needs --take-over. Anywhere else it is a
copy in a new cluster, and cannot affect the original.

Queue offsets are renumbered, so that no new message gets an offset that a running consumer has already
passed. Brokers translate old offsets.

To restore a cluster of several broker groups, give one file for each. Each is restored into the broker group
that it was taken from.

A file of a broker group with a tier names its archive, which only one copy can own. Add --take-over to
replace the original, or use a cluster file with rehearsal = true in its tier block.

With --from-bucket, give no file. The command restores every broker group whose first node is this one from
the object store of the cluster file, and says up to which time. Broker groups that the file lacks get the
nodes of its first one. The restore fences the old cluster, which then refuses sends; while that cluster runs,
this needs --take-over. If the command is interrupted, run it again. --read-only rehearses this while the old
cluster keeps running, with a cluster file that has rehearsal = true in its tier block.`,
		Example: `  raftmq backup restore RaftNode00-20260102T030405Z.tar -c cluster.hcl
  raftmq backup restore /backups/*-20260102T030405Z.tar -c cluster.hcl
  zstd -dc RaftNode00.tar.zst | raftmq backup restore - -c cluster.hcl --group RaftNode01
  raftmq backup restore --from-bucket -c cluster.hcl
  raftmq backup restore --from-bucket --read-only -c rehearsal.hcl
  raftmq backup restore --from-bucket --read-only --at "2026-01-02 15:04:05" -c rehearsal.hcl`,
		Args: o.bucket.checkArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.bucket.readOnly && o.takeOver {
				return command.Usagef("--take-over replaces the original, and --read-only leaves it alone; give only one of them")
			}
			if o.bucket.on {
				return o.runFromBucket(cmd)
			}
			return o.run(cmd, args)
		},
	}

	o.settings.AddFile(cmd)
	cmd.MarkFlagRequired("config")
	cmd.Flags().StringVar(&o.group, "group", "", "broker `GROUP` in the cluster file (default: the only one, or the one named in the backup)")
	cmd.Flags().StringVar(&o.node, "node", "", "this machine's `NODE`; must be the first node of the broker group")
	cmd.Flags().StringVar(&o.data, "data", "", "data `DIRECTORY`, if the nodes are started with --data")
	cmd.Flags().BoolVar(&o.keepOffsets, "keep-offsets", false, "do not renumber queue offsets; a consumer that holds an offset from after the backup then skips new messages")
	cmd.Flags().BoolVar(&o.takeOver, "take-over", false, "replace the original broker group, even if it is running, and take over its archive")
	o.bucket.add(cmd)
	return command.WithJSON(cmd)
}

// restoration is an open backup and the broker group that is to have it.
type restoration struct {
	file   string
	backup *raftlog.BackupReader
	group  *config.Broker
}

func (o *restoreCommand) run(cmd *cobra.Command, files []string) error {
	if len(files) > 1 && o.group != "" {
		return command.Usagef("--group names the broker group for one backup; restore the %d files without it, or one at a time", len(files))
	}
	c, err := o.cluster()
	if err != nil {
		return err
	}
	ctx, stop := invocation.WithSignals(cmd.Context()) // nothing half-made stays
	defer stop()

	var all []restoration
	var groups []*config.Broker
	for _, name := range files { // nothing is written before all are checked
		in, err := openSource(ctx, name, o.settings.Env.Stdin)
		if err != nil {
			return err
		}
		defer in.Close()
		b, err := raftlog.OpenBackup(in)
		if err != nil {
			return unusable(name, err)
		}
		g, err := o.pick(c, b.Manifest.Group)
		if err != nil {
			return err
		}
		if at := slices.IndexFunc(all, func(r restoration) bool { return r.group == g }); at >= 0 {
			return command.Usagef("%s and %s would both be restored as %s; give one backup for each broker group. Nothing was changed", all[at].file, name, g.Name)
		}
		if err := o.checkTakeOver(c, name, b.Manifest.Archive); err != nil {
			return err
		}
		all, groups = append(all, restoration{name, b, g}), append(groups, g)
	}
	if err := o.checkMachine(c, groups, files); err != nil {
		return err
	}
	for _, r := range all {
		if err := o.decide(cmd, c, r); err != nil {
			return err
		}
	}

	var results []restoreResult
	for i, r := range all {
		result, err := o.restore(cmd, c, r)
		if err != nil && i > 0 {
			return fmt.Errorf("%w\nthe broker groups above are restored; before you start a node, restore the others: %s", err, strings.Join(files[i:], " "))
		}
		if err != nil {
			return err
		}
		results = append(results, result)
	}

	warnOfEmptyGroups(cmd, c, all[0].group.Peers[0].ID)
	for _, r := range results {
		fmt.Fprintf(cmd.OutOrStdout(), "start all nodes of %s now: %s\n", r.Group, strings.Join(r.Nodes, ", "))
	}
	if len(results) == 1 {
		return command.PrintJSON(cmd, results[0])
	}
	return command.PrintJSON(cmd, restoreResults{results})
}

// decide returns nil if r may be restored, and marks it if it is a copy.
func (o *restoreCommand) decide(cmd *cobra.Command, c *config.Config, r restoration) error {
	if err := o.vacant(cmd, c, r.group); err != nil {
		return err
	}
	from := originalOf(&r.backup.Manifest)
	takesOver, err := o.takesOver(cmd.Context(), c, r.group, from)
	r.backup.Copy = !takesOver
	if err != nil || !takesOver {
		return err
	}
	return o.checkMoved(cmd, c, r.group, from)
}

func (o *restoreCommand) restore(cmd *cobra.Command, c *config.Config, r restoration) (restoreResult, error) {
	g, b := r.group, r.backup
	member := founding.FirstMember(c, g)
	dir := member.Dir
	if err := vacate(dir); err != nil {
		return restoreResult{}, err
	}
	b.KeepOffsets = o.keepOffsets
	id, err := b.Restore(member)
	if vfs.IsFull(err) {
		return restoreResult{}, fmt.Errorf("%s: the disk is full, and nothing was kept: %w", c.DataDir, err)
	}
	if err != nil {
		return restoreResult{}, unusable(r.file, err)
	}
	m := &b.Manifest
	fmt.Fprintf(cmd.OutOrStdout(), "restored %s as %s: %s has entries %d to %d, the last written at %s, in %s\n",
		command.Plain(m.Group), g.Name, id, m.FirstIndex, m.LastIndex, m.LastAppended.Format(time.RFC3339), dir)
	if b.Copy {
		fmt.Fprintf(cmd.OutOrStdout(), "%s is a copy, and not part of the original's cluster\n", g.Name)
	} else {
		fmt.Fprintf(cmd.OutOrStdout(), "%s continues in the original's cluster\n", g.Name)
	}
	if m.Archive != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n", g.Name, archiveWarning(c, m.Archive))
	}
	return restoreResult{g.Name, dir, uint64(m.FirstIndex), uint64(m.LastIndex), nodesOf(g), b.Copy}, nil
}

// checkTakeOver returns nil unless the restore of a file that names an archive would fence off the original without
// being asked to, or cannot although it is.
func (o *restoreCommand) checkTakeOver(c *config.Config, file, archive string) error {
	writes := c.Tier.Enabled() && !c.Tier.Rehearsal
	cannotTakeOver := c.Tier.Rehearsal || (archive != "" && !writes)
	switch {
	case o.takeOver && cannotTakeOver:
		return command.Usagef("--take-over needs a cluster file with a tier block that lacks rehearsal = true. Nothing was changed")
	case archive != "" && writes && !o.takeOver:
		return command.Usagef("%s would take over archive %s; the original broker group could then no longer archive, and its disks would fill. Nothing was changed\n%s",
			file, command.Plain(archive), remedy.Advise("for a test, set rehearsal = true in the tier block", remedy.ReplaceOriginal))
	}
	return nil
}

// archiveWarning says what a broker group that is restored from a file will do with the archive that the file names.
func archiveWarning(c *config.Config, archive string) string {
	text := localPartOnly(archive)
	switch {
	case !c.Tier.Enabled():
		return text + ". The cluster file has no tier block, so they cannot be read and the log cannot shrink. If you add the block, the broker group takes that archive over, unless it is a copy"
	case c.Tier.Rehearsal:
		return text
	}
	return text + ". When the broker group starts, it takes that archive over and fences off the original"
}

// warnOfEmptyGroups names the broker groups that node would create empty when it starts.
func warnOfEmptyGroups(cmd *cobra.Command, c *config.Config, node string) {
	for _, g := range c.Groups(node) {
		if _, err := os.Lstat(c.MemberDir(node, g.Name)); g.Peers[0].ID == node && errors.Is(err, fs.ErrNotExist) {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s has no data of broker group %s; if it has a backup, restore that before you start the nodes\n", node, g.Name)
		}
	}
}

// cluster loads the cluster file as the nodes will.
func (o *restoreCommand) cluster() (*config.Config, error) {
	if err := o.useDevDirectory(); err != nil {
		return nil, err
	}
	given := map[string]config.Flag{}
	if o.data != "" {
		given["data_dir"] = config.Flag{Name: "--data", Value: o.data}
	}
	c, err := config.Load(config.Source{File: o.settings.File, Env: o.settings.Env.Environ, Flags: given})
	if err != nil {
		return nil, err
	}
	if o.node == "" {
		o.node = c.Node
	}
	return &c.Config, c.OneDataDir()
}

// useDevDirectory handles the cluster file of a dev cluster, whose nodes keep their data in the dev directory whatever
// data_dir says.
func (o *restoreCommand) useDevDirectory() error {
	if o.data != "" {
		return nil
	}
	if d := devClusterOf(o.settings.File, filepath.Dir(o.settings.File)); d != nil {
		o.data = d.Dir
	} else if d := devClusterOf(o.settings.File, dev.DefaultDir); d != nil { // the file may serve other nodes as well
		return command.Usagef("the dev cluster in %s uses %s and ignores its data_dir. Add --data %s to restore the dev cluster, or --data with the data_dir for other nodes. Nothing was changed",
			d.Dir, o.settings.File, d.Dir)
	}
	return nil
}

// devClusterOf returns the dev cluster in dir if it runs with the cluster file, else nil.
func devClusterOf(file, dir string) *dev.Cluster {
	d, err := dev.Find(dir)
	if err != nil {
		return nil
	}
	given, err1 := os.Stat(file)
	used, err2 := os.Stat(d.ConfigFile)
	if err1 != nil || err2 != nil || !os.SameFile(given, used) {
		return nil
	}
	return d
}

// pick is the group that is to have the backup of a group called copied.
func (o *restoreCommand) pick(c *config.Config, copied string) (*config.Broker, error) {
	wanted := o.group
	if wanted == "" && len(c.Brokers) > 1 {
		wanted = copied
	}
	var names []string
	for i := range c.Brokers {
		g := &c.Brokers[i]
		names = append(names, g.Name)
		if wanted != "" && g.Name != wanted {
			continue
		}
		return g, nil
	}
	return nil, command.Usagef("the cluster file has no broker group %q; add --group %s", wanted, strings.Join(names, "|"))
}

// vacant returns nil if nothing is known of the group: no member of it answers, and none has data on this machine.
func (o *restoreCommand) vacant(cmd *cobra.Command, c *config.Config, g *config.Broker) error {
	f := command.CredentialsFor(c, o.settings.Env.Environ).LookAt(cmd.Context(), command.AdminAddresses(c))
	for _, denied := range f.Denied {
		if slices.ContainsFunc(nodesOf(g), func(node string) bool { return c.DialAdmin(node) == denied.Address }) {
			return command.Usagef("a node of %s runs at %s and has users; stop it, or put its admin token into the cluster file. Nothing was changed\n%w",
				g.Name, denied.Address, denied.Err)
		}
	}
	for _, m := range f.Members {
		p := g.Peer(m.Node) // the original, on other machines, may answer too
		isPeer := p != nil && (m.Admin == c.DialAdmin(p.ID) || m.Address == p.Client)
		if m.Group == g.Name && m.Recovered && isPeer {
			return command.Usagef("%s of %s is running and has data; a backup can only be restored into an empty broker group. Nothing was changed", m.Node, g.Name)
		}
		if first := g.Peers[0].ID; m.Group == g.Name && m.Node == first && restore.IsUnused(vfs.OS(), c.MemberDir(first, g.Name)) && m.Role == "waiting" {
			return command.Usagef("node %s is running. Nothing was changed\n%s", first, stopOrPromote)
		}
	}
	for _, node := range nodesOf(g) {
		dir := c.MemberDir(node, g.Name)
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) && !restore.IsUnused(vfs.OS(), dir) {
			return errors.Join(command.Usagef("%s already has a directory for %s: %s. Nothing was changed\nstop the node, and move the directory away if nothing in it is needed", node, g.Name, dir), err)
		}
	}
	return command.CheckOwner(cmd, existing(c.NodeDir(g.Peers[0].ID)))
}

const stopOrPromote = "stop it first, or have the running nodes restore from the bucket with raftmq cluster promote"

// vacate removes what a member has left that was started before the restore.
func vacate(dir string) error {
	err := restore.Vacate(vfs.OS(), dir)
	if errors.Is(err, vfs.ErrLocked) {
		return command.Usagef("a running node uses %s; %s", dir, stopOrPromote)
	}
	return err
}

// existing is dir, or the first directory above it that is there.
func existing(dir string) string {
	for {
		if _, err := os.Stat(dir); err == nil || filepath.Dir(dir) == dir {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

func nodesOf(g *config.Broker) (nodes []string) {
	for _, p := range g.Peers {
		nodes = append(nodes, p.ID)
	}
	return nodes
}

// restoreResult is the JSON output of raftmq backup restore.
type restoreResult struct {
	Group      string   `json:"group"`
	Dir        string   `json:"dir"`
	FirstIndex uint64   `json:"first_index"`
	LastIndex  uint64   `json:"last_index"`
	Nodes      []string `json:"nodes"`
	Copy       bool     `json:"copy,omitempty"`
}

// restoreResults is the JSON output for several backups.
type restoreResults struct {
	Restored []restoreResult `json:"restored"`
}
