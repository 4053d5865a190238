package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/founding"
	"github.com/raftmq/raftmq/cmd/internal/node/tierstore"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/tier"
	bucket "github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// bucketFlags are the flags of a restore from the bucket.
type bucketFlags struct {
	on, readOnly bool
	archive      string
	restore.Selection
}

func (f *bucketFlags) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.on, "from-bucket", false, "restore from the object store in the cluster file's tier block, instead of from files")
	cmd.Flags().BoolVar(&f.readOnly, "read-only", false, "with --from-bucket: rehearse, without writing to the bucket or fencing off the running cluster")
	cmd.Flags().StringVar(&f.archive, "archive", "", "with --from-bucket: the `ARCHIVE` to restore, as GROUP/ID (default: the only one of the broker group's name)")
	addSelection(cmd, &f.Selection, "with --from-bucket: ")
}

// addSelection adds the flags that a restore and a promotion share. Their help begins with prefix.
func addSelection(cmd *cobra.Command, s *restore.Selection, prefix string) {
	cmd.Flags().BoolVar(&s.SkipDamaged, "skip-damaged", false, prefix+"if an object is damaged or missing, restore the newest state that does not need it")
	cmd.Flags().Var(pastTime{&s.At}, "at", prefix+"restore the state at `TIME`, such as \"2026-01-02 15:04:05\"; see raftmq backup points")
	cmd.Flags().StringSliceVar(&s.Without, "without", nil, prefix+"broker `GROUPS` to leave out, with all their messages")
	cmd.Flags().StringVar(&s.Cluster, "cluster-id", "", prefix+"the `ID` of the cluster, if several have used the bucket and prefix")
}

// checkArgs checks the files and the flags that depend on --from-bucket.
func (f *bucketFlags) checkArgs(cmd *cobra.Command, files []string) error {
	switch {
	case f.on && len(files) > 0:
		return command.Usagef("--from-bucket takes no file, but got %s", files[0])
	case f.on:
		return nil
	case !reflect.ValueOf(*f).IsZero():
		return command.Usagef("--at, --read-only, --archive, --skip-damaged, --without and --cluster-id need --from-bucket")
	}
	return command.Usage(cobra.MinimumNArgs(1))(cmd, files)
}

// bucketRestore is the restore of one broker group from the bucket.
type bucketRestore struct {
	group    *config.Broker
	archive  tier.Archive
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
	if err := o.checkBucketFlags(c); err != nil {
		return err
	}
	store, err := o.openBucket(cmd.Context(), c)
	if err != nil {
		return err
	}

	ctx, stop := invocation.WithSignals(cmd.Context())
	defer stop()
	cmd.SetContext(ctx)

	all, elsewhere, err := o.bucketGroups(cmd, c, store)
	if err != nil {
		return err
	}
	for _, r := range all { // nothing is written before all are checked
		if err := o.prepare(cmd, c, store, r); err != nil {
			return explain(c, r.group, err)
		}
	}
	if o.bucket.readOnly {
		err = o.checkIsolated(cmd, c, all)
	} else if !o.takeOver {
		err = checkSilent(ctx, store, all)
	}
	if err != nil {
		return err
	}
	warnOfOldTime(cmd, c, o.bucket.At)

	results := bucketResults{Restored: []bucketResult{}}
	for i, r := range all {
		if r.prepared != nil {
			if err := vacate(r.member.Dir); err != nil {
				return err
			}
			if r.result, err = r.prepared.Run(ctx); err != nil && i > 0 {
				return fmt.Errorf("%w\nthe broker groups above are restored; before you start a node, run the command again for the others", explain(c, r.group, err))
			} else if err != nil {
				return explain(c, r.group, err)
			}
		}
		r.print(cmd)
		results.Restored = append(results.Restored, bucketResult{r.group.Name, r.member.Dir, r.result, nodesOf(r.group)})
	}

	o.printNextSteps(cmd, c, all, elsewhere)
	return command.PrintJSON(cmd, results)
}

func (o *restoreCommand) checkBucketFlags(c *config.Config) error {
	switch archive := o.bucket.archive; {
	case archive != "" && o.group == "" && len(c.Brokers) > 1:
		return command.Usagef("--archive names the archive of one broker group; add --group")
	case archive != "" && objectstore.CheckName(archive) != nil:
		return command.Usagef("--archive %q is not of the form GROUP/ID", archive)
	case archive != "" && o.bucket.Cluster != "":
		return command.Usagef("--archive and --cluster-id both choose the backup; give only one of them")
	case (archive != "" || o.group != "") && len(o.bucket.Without) > 0:
		return command.Usagef("--without is for a restore of the whole cluster, and --group and --archive restore one broker group")
	case o.node != "" && !slices.Contains(c.Nodes(), o.node):
		return command.Usagef("the cluster file has no node %q; use --node %s", o.node, strings.Join(c.Nodes(), "|"))
	}
	return nil
}

// bucketGroups returns the broker groups to restore on this machine, and those that begin on others.
func (o *restoreCommand) bucketGroups(cmd *cobra.Command, c *config.Config, store objectstore.Store) (here, elsewhere []*bucketRestore, err error) {
	isOne := o.group != "" || o.bucket.archive != ""
	var sources []restore.Source
	if isOne {
		sources, err = o.oneSource(cmd, c, store)
	} else {
		sources, err = founding.FindSources(cmd.Context(), store, c, o.bucket.Selection)
	}
	if err != nil {
		return nil, nil, explain(c, founding.GroupToRestore(c, cmp.Or(o.group, c.Brokers[0].Name)), err)
	}
	for _, source := range sources {
		g := founding.GroupToRestore(c, source.Group)
		r := &bucketRestore{group: g, archive: source.Archive, member: founding.FirstMember(c, g)}
		switch first := r.member.Name; {
		case o.node == "" && len(here) > 0 && first != here[0].member.Name && devClusterOf(o.settings.File, c.DataDir) == nil:
			return nil, nil, command.Usagef("the broker groups begin with different nodes, such as %s and %s; run the command on each machine, with --node",
				here[0].member.Name, first)
		case o.node == "" || o.node == first || isOne:
			here = append(here, r)
		default:
			elsewhere = append(elsewhere, r)
		}
	}
	if len(here) > 0 {
		err = o.checkMachine(c, []*config.Broker{here[0].group}, []string{"--from-bucket"})
	}
	return here, elsewhere, err
}

// oneSource returns the source that --group and --archive choose, and names the other broker groups of its cluster.
func (o *restoreCommand) oneSource(cmd *cobra.Command, c *config.Config, store objectstore.Store) ([]restore.Source, error) {
	source := restore.Source{Group: cmp.Or(o.group, c.Brokers[0].Name), Archive: tier.Archive(o.bucket.archive)}
	cluster, err := restore.FindCluster(cmd.Context(), store, o.bucket.Cluster, source.Group)
	if err != nil && source.Archive == "" {
		return nil, err
	}
	if _, err := o.pick(c, ""); err != nil && !slices.Contains(cluster.Groups, source.Group) {
		return nil, err
	}
	if source.Archive == "" {
		if source.Archive, err = restore.ArchiveOf(cmd.Context(), store, cluster, source.Group); err != nil {
			return nil, err
		}
	}
	if len(cluster.Groups) > 1 {
		fmt.Fprintf(cmd.ErrOrStderr(), "restoring only %s of the broker groups %s\n", source.Group, command.Readable(strings.Join(cluster.Groups, ", ")))
	}
	return []restore.Source{source}, nil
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

const orRehearse = "for a test, add --read-only and set rehearsal = true in the tier block"

// prepare finds the restore point of r, or what an earlier run has restored.
func (o *restoreCommand) prepare(cmd *cobra.Command, c *config.Config, store objectstore.Store, r *bucketRestore) (err error) {
	if r.result = restore.Finished(r.member); r.result != nil {
		return o.checkFinished(cmd.Context(), store, r)
	}
	if err := o.vacant(cmd, c, r.group); err != nil {
		return err
	}
	r.prepared, err = restore.Prepare(cmd.Context(), restore.Options{
		Store:       store,
		Archive:     r.archive,
		Member:      r.member,
		ReadOnly:    o.bucket.readOnly,
		KeepOffsets: o.keepOffsets,
		SkipDamaged: o.bucket.SkipDamaged,
		At:          o.bucket.At,
	})
	if err != nil || o.bucket.readOnly {
		return err
	}
	from := original{nameServers: r.prepared.NameServers(), members: r.prepared.Members()}
	from.name, _, _ = strings.Cut(string(r.archive), "/")
	if !o.takeOver {
		if err := o.checkEnded(cmd.Context(), c, r.group, from, orRehearse); err != nil {
			return err
		}
	}
	return o.checkMoved(cmd, c, r.group, from)
}

// checkSilent returns nil unless the bucket shows that an original is running, as it can where this machine does not
// reach it.
func checkSilent(ctx context.Context, store objectstore.Store, all []*bucketRestore) error {
	var archives []tier.Archive
	for _, r := range all {
		if r.prepared != nil {
			archives = append(archives, r.archive)
		}
	}
	alive, err := bucket.SignOfLife(ctx, store, archives...)
	if alive != nil {
		return stillRuns(alive.Group, writesToBucket, orRehearse)
	}
	return err
}

// checkFinished returns nil if the directory that an earlier run has left is what this run asks for, and still owns its
// archive.
func (o *restoreCommand) checkFinished(ctx context.Context, store objectstore.Store, r *bucketRestore) error {
	const advice = "Nothing was changed\nmove the directory away to restore again"
	done := r.result
	hasSameFlags := done.At.Equal(o.bucket.At) && done.ReadOnly == o.bucket.readOnly && done.KeepOffsets == o.keepOffsets
	isOtherArchive := o.bucket.archive != "" && o.bucket.archive != string(done.Archive)
	if !hasSameFlags || isOtherArchive {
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
		final     *command.ExitError
		unusable  *bucket.ObjectError
		missing   *restore.MissingError
		ambiguous *restore.AmbiguousError
	)
	place := tierstore.Location(c)
	switch {
	case errors.As(err, &final):
		return err
	case errors.Is(err, restore.ErrSeveralClusters):
		return command.Usagef("%s: %w\nchoose a cluster with --cluster-id ID, or an archive with --group %s --archive ARCHIVE", place, err, g.Name)
	case errors.As(err, &ambiguous):
		return command.Usagef("%s: %w\nchoose one with --group %s --archive ARCHIVE", place, err, ambiguous.Group)
	case errors.As(err, &missing) && !slices.Contains(missing.Groups, g.Name):
		return fmt.Errorf("%s: %w. Nothing was changed\nto restore the others, add --without %s", place, err, strings.Join(missing.Groups, ","))
	case errors.Is(err, restore.ErrTooEarly):
		return fmt.Errorf("%s: %w\nraftmq backup points lists the times; --without leaves out a broker group that did not exist yet", place, err)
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

func (o *restoreCommand) printNextSteps(cmd *cobra.Command, c *config.Config, restored, elsewhere []*bucketRestore) {
	out := cmd.OutOrStdout()
	if len(restored) == 0 {
		fmt.Fprintf(out, "nothing to restore on %s: it starts empty, and replicates from the first node of each broker group\n", o.node)
	} else if o.group != "" {
		warnOfEmptyGroups(cmd, c, restored[0].member.Name)
	}
	warnOfLeftOut(cmd, o.bucket.Without)
	for _, r := range elsewhere {
		fmt.Fprintf(out, "restore %s on %s before you start that node\n", r.group.Name, r.member.Name)
	}
	for _, r := range restored {
		fmt.Fprintf(out, "start all nodes of %s now: %s\n", r.group.Name, strings.Join(nodesOf(r.group), ", "))
	}
}

func warnOfLeftOut(cmd *cobra.Command, groups []string) {
	for _, name := range groups {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s was left out; %s\nthat also deletes its archive and its backup from the bucket, after tier.delete_delay\n",
			name, remedy.Advise("restore it too, or retire it", remedy.ForceRetirement.For(name)))
	}
}
