package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/tierstore"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/tier"
	bucket "github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// bucketFlags are the flags of a restore from the bucket.
type bucketFlags struct {
	on, readOnly, skipDamaged bool
	archive                   string
}

func (f *bucketFlags) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.on, "from-bucket", false, "restore from the object store in the cluster file's tier block, instead of from files")
	cmd.Flags().BoolVar(&f.readOnly, "read-only", false, "with --from-bucket: rehearse, without writing to the bucket or fencing off the running cluster")
	cmd.Flags().StringVar(&f.archive, "archive", "", "with --from-bucket: the `ARCHIVE` to restore, as GROUP/ID (default: the only one of the broker group's name)")
	cmd.Flags().BoolVar(&f.skipDamaged, "skip-damaged", false, "with --from-bucket: if an object is damaged or missing, restore the newest state that does not need it")
}

// checkArgs checks the files and the flags that depend on --from-bucket.
func (f *bucketFlags) checkArgs(cmd *cobra.Command, files []string) error {
	switch {
	case f.on && len(files) > 0:
		return command.Usagef("--from-bucket takes no file, but got %s", files[0])
	case f.on:
		return nil
	case *f != bucketFlags{}:
		return command.Usagef("--read-only, --archive and --skip-damaged need --from-bucket")
	}
	return command.Usage(cobra.MinimumNArgs(1))(cmd, files)
}

// bucketRestore is the restore of one broker group from the bucket.
type bucketRestore struct {
	group    *config.Broker
	member   raftlog.Options
	prepared *restore.Restore // nil if an earlier run of the command has restored the broker group
	result   *restore.Result
}

// bucketResult is the JSON output about one broker group.
type bucketResult struct {
	Group string `json:"group"`
	Dir   string `json:"dir"`
	*restore.Result
	Nodes []string `json:"nodes"`
}

// bucketResults is the JSON output of raftmq backup restore --from-bucket.
type bucketResults struct {
	Restored []bucketResult `json:"restored"`
}

func (o *restoreCommand) runFromBucket(cmd *cobra.Command) error {
	c, err := o.cluster()
	if err != nil {
		return err
	}
	groups, err := o.bucketGroups(c)
	if err != nil {
		return err
	}
	store, err := o.openBucket(cmd.Context(), c)
	if err != nil {
		return err
	}
	ctx, stop := command.WithSignals(cmd.Context())
	defer stop()
	cmd.SetContext(ctx)
	var all []*bucketRestore
	for _, g := range groups { // nothing is written before all are checked
		r, err := o.prepare(cmd, c, store, g)
		if err != nil {
			return explain(c, g, err)
		}
		all = append(all, r)
	}
	if o.bucket.readOnly {
		if err := o.checkIsolated(cmd, c, all); err != nil {
			return err
		}
	}
	results := bucketResults{Restored: []bucketResult{}}
	for i, r := range all {
		if r.prepared != nil {
			if r.result, err = r.prepared.Run(ctx); err != nil && i > 0 {
				return fmt.Errorf("%w\nthe broker groups above are restored; before you start a node, run the command again for the others", explain(c, r.group, err))
			} else if err != nil {
				return explain(c, r.group, err)
			}
		}
		r.print(cmd)
		results.Restored = append(results.Restored, bucketResult{r.group.Name, r.member.Dir, r.result, nodesOf(r.group)})
	}
	o.printNextSteps(cmd, c, groups)
	return command.PrintJSON(cmd, results)
}

// bucketGroups returns the broker groups to restore on this machine.
func (o *restoreCommand) bucketGroups(c *config.Config) ([]*config.Broker, error) {
	if o.group != "" || len(c.Brokers) == 1 && o.node == "" {
		g, err := o.pick(c, "")
		if err != nil {
			return nil, err
		}
		return []*config.Broker{g}, o.checkMachine(c, []*config.Broker{g}, []string{"--from-bucket"})
	}
	if o.bucket.archive != "" && len(c.Brokers) > 1 {
		return nil, command.Usagef("--archive names the archive of one broker group; add --group")
	}
	if o.node != "" && !slices.Contains(c.Nodes(), o.node) {
		return nil, command.Usagef("the cluster file has no node %q; use --node %s", o.node, strings.Join(c.Nodes(), "|"))
	}
	var groups []*config.Broker
	for i := range c.Brokers {
		g := &c.Brokers[i]
		first := g.Peers[0].ID
		if o.node == "" && first != c.Brokers[0].Peers[0].ID && devClusterOf(o.settings.File, c.DataDir) == nil {
			return nil, command.Usagef("the broker groups begin with different nodes, such as %s and %s; run the command on each machine, with --node",
				c.Brokers[0].Peers[0].ID, first)
		}
		if o.node == "" || o.node == first {
			groups = append(groups, g)
		}
	}
	if len(groups) == 0 {
		return nil, nil
	}
	return groups, o.checkMachine(c, groups[:1], []string{"--from-bucket"})
}

func (o *restoreCommand) openBucket(ctx context.Context, c *config.Config) (objectstore.Store, error) {
	switch {
	case !c.Tier.Enabled():
		return nil, command.Usagef("--from-bucket: %v", tierstore.ErrNoTier)
	case o.bucket.readOnly && !c.Tier.Rehearsal:
		return nil, command.Usagef("--read-only needs a cluster file of its own, with other nodes and NameServers, and with rehearsal = true in the tier block")
	case !o.bucket.readOnly && c.Tier.Rehearsal:
		return nil, command.Usagef("the cluster file has tier rehearsal = true; add --read-only, or use the cluster file for production")
	}
	return tierstore.OpenOn(machine.Of(ctx), c)
}

// prepare finds what to restore into g, or what an earlier run has restored.
func (o *restoreCommand) prepare(cmd *cobra.Command, c *config.Config, store objectstore.Store, g *config.Broker) (_ *bucketRestore, err error) {
	first, archive := g.Peers[0].ID, tier.Archive(o.bucket.archive)
	r := &bucketRestore{group: g, member: options(g, first, c.MemberDir(first, g.Name))}
	if r.result = restore.Finished(r.member); r.result != nil {
		return r, o.checkFinished(cmd.Context(), store, r)
	}
	if archive != "" && objectstore.CheckName(string(archive)) != nil {
		return nil, command.Usagef("--archive %q is not of the form GROUP/ID", archive)
	}
	if err := o.vacant(cmd, c, g); err != nil {
		return nil, err
	}
	if archive == "" {
		if archive, err = restore.FindArchive(cmd.Context(), store, g.Name); err != nil {
			return nil, err
		}
	}
	r.prepared, err = restore.Prepare(cmd.Context(), restore.Options{
		Store: store, Archive: archive, Member: r.member, ReadOnly: o.bucket.readOnly, KeepOffsets: o.keepOffsets, SkipDamaged: o.bucket.skipDamaged,
	})
	if err != nil || o.bucket.readOnly {
		return r, err
	}
	from := original{nameServers: r.prepared.NameServers(), members: r.prepared.Members()}
	from.name, _, _ = strings.Cut(string(archive), "/")
	if !o.takeOver {
		if err := o.checkEnded(cmd.Context(), c, g, from, "for a test, add --read-only and set rehearsal = true in the tier block"); err != nil {
			return nil, err
		}
	}
	return r, o.checkMoved(cmd, c, g, from)
}

// checkFinished returns nil if the directory that an earlier run has left is what this run asks for, and still owns its
// archive.
func (o *restoreCommand) checkFinished(ctx context.Context, store objectstore.Store, r *bucketRestore) error {
	const advice = "Nothing was changed\nmove the directory away to restore again"
	done := r.result
	if done.ReadOnly != o.bucket.readOnly || done.KeepOffsets != o.keepOffsets || o.bucket.archive != "" && o.bucket.archive != string(done.Archive) {
		return command.Usagef("%s was restored from %s with other flags. %s", r.member.Dir, done.Archive, advice)
	}
	if done.ReadOnly {
		return nil
	}
	err := tier.CheckOwner(ctx, store, done.Archive, done.Owner, done.Lineage)
	if errors.Is(err, tier.ErrFenced) {
		return command.Usagef("%s was restored before, but %v. %s", r.member.Dir, err, advice)
	}
	return err
}

// explain adds the broker group, the place and the way forward to an error.
func explain(c *config.Config, g *config.Broker, err error) error {
	var (
		final    *command.ExitError
		unusable *bucket.ObjectError
	)
	place := tierstore.Location(c)
	switch {
	case errors.As(err, &final):
		return err
	case errors.Is(err, restore.ErrAmbiguous):
		return command.Usagef("%s: %w\nchoose one with --group %s --archive ARCHIVE", place, err, g.Name)
	case errors.Is(err, restore.ErrNoBackup):
		return fmt.Errorf("%s: %w\ncheck the tier block's bucket and prefix; the default prefix is the cluster name. --group restores one broker group, and --archive one that had another name", place, err)
	case errors.As(err, &unusable):
		return command.Unhealthyf("%s was not restored: %s: %w\nput the object back, or add --skip-damaged to restore the newest state that does not need it", g.Name, place, err)
	case vfs.IsFull(err):
		return fmt.Errorf("%s was not restored: the disk of %s is full: %w", g.Name, c.DataDir, err)
	}
	return fmt.Errorf("%s was not restored: %s: %w", g.Name, place, err)
}

func (r *bucketRestore) print(cmd *cobra.Command) {
	for _, warning := range r.result.Warnings {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n", r.group.Name, command.Readable(warning))
	}
	verb, role := "restored", fmt.Sprintf("as owner %d", r.result.Owner)
	if r.prepared == nil {
		verb = "already restored"
	}
	if r.result.ReadOnly {
		role = "read-only"
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s %s up to %s (entry %d) from archive %s, %s, in %s\n",
		verb, r.group.Name, r.result.LastAppended.Format(time.RFC3339), r.result.LastIndex, command.Plain(string(r.result.Archive)), role, r.member.Dir)
}

func (o *restoreCommand) printNextSteps(cmd *cobra.Command, c *config.Config, restored []*config.Broker) {
	out := cmd.OutOrStdout()
	if len(restored) == 0 {
		fmt.Fprintf(out, "nothing to restore on %s: it starts empty, and replicates from the first node of each broker group\n", o.node)
	} else {
		warnOfEmptyGroups(cmd, c, restored[0].Peers[0].ID)
	}
	for i := range c.Brokers {
		if g := &c.Brokers[i]; o.group == "" && !slices.Contains(restored, g) {
			fmt.Fprintf(out, "restore %s on %s before you start that node\n", g.Name, g.Peers[0].ID)
		}
	}
	for _, g := range restored {
		fmt.Fprintf(out, "start all nodes of %s now: %s\n", g.Name, strings.Join(nodesOf(g), ", "))
	}
}
