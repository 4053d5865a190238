package tiercmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/progress"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/when"
)

// verifyResult is one element of the JSON output of raftmq tier verify.
type verifyResult struct {
	Group     string            `json:"group"`
	Status    string            `json:"status"` // ok, damaged, incomplete, or off without an archive
	Intervals int               `json:"intervals"`
	Messages  int64             `json:"messages"`
	Bytes     int64             `json:"bytes"`
	Damaged   map[string]string `json:"damaged"`             // what is wrong, by the name of the object
	Error     string            `json:"error,omitempty"`     // why the check is incomplete
	Repairing int               `json:"repairing,omitempty"` // how many of Damaged the leader uploads again
}

type verifier struct {
	admin        command.Admin
	check        broker.TierCheck
	since, until string
	tracker      progress.Tracker
}

// verifyPoint is what --resume saves of a broker group.
type verifyPoint struct {
	Result verifyResult
	Next   broker.TierCheck // without a cursor after the last step
}

func newVerify(env command.Environment) *cobra.Command {
	var v verifier
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Read the archive, and name every damaged or missing object",
		Long: `Have each leader download its archive, oldest objects first, and compare it with the replicated checksums. A leader
makes one request to the store at a time. Without --until, it also checks the newest continuous backup. It uploads
damaged and missing objects again if its log still has their content. The command can be interrupted at any time.

The exit code is 0 if the archive is intact, 3 if it is not, and 1 if the check could not be completed.`,
		Example: "  raftmq tier verify --quick\n  raftmq tier verify --since 24h --group RaftNode00",
		Args:    command.Usage(cobra.NoArgs),
		RunE:    func(cmd *cobra.Command, _ []string) error { return v.run(cmd) },
	}
	addAllGroups(&v.admin, cmd, env)
	v.admin.NeedToken()
	cmd.Flags().BoolVar(&v.check.Quick, "quick", false, "only look for missing objects, and download nothing")
	cmd.Flags().StringVar(&v.since, "since", "", "only check objects with messages stored at or after this `TIME`, such as 24h or 2026-01-31")
	cmd.Flags().StringVar(&v.until, "until", "", "only check objects with messages stored at or before this `TIME`")
	cmd.Flags().DurationVar(&v.admin.Timeout, "timeout", intervalTimeout, "maximum time to wait for each step of the check")
	v.tracker.AddFlag(cmd)
	return command.WithJSON(cmd)
}

// intervalTimeout is the default time for a leader to read one interval.
const intervalTimeout = 20 * time.Minute

func (v *verifier) run(cmd *cobra.Command) (err error) {
	if v.check.Since, err = parseTime("since", v.since); err != nil {
		return err
	}
	if v.check.Until, err = parseTime("until", v.until); err != nil {
		return err
	}
	if v.until != "" && v.check.Until.Before(v.check.Since) {
		return command.Usagef("--until %s is before --since %s", when.Zoned(v.check.Until), when.Zoned(v.check.Since))
	}

	nodes, groups, err := selectGroups(&v.admin, cmd)
	if err != nil {
		return err
	}
	if err := v.tracker.Begin(cmd); err != nil {
		return err
	}

	var results []verifyResult
	var failures []error
	for _, group := range groups {
		r := verifyResult{Group: group, Status: "ok", Damaged: map[string]string{}}
		if g := statusOf(nodes, group); g.State != stateUnknown && g.Archive == "" {
			r.Status = stateOff
		} else if err := v.verifyGroup(cmd, nodes, &r); err != nil {
			r.Status, r.Error = "incomplete", err.Error()
			failures = append(failures, fmt.Errorf("%s was not completely checked: %v", group, err))
		}
		if len(r.Damaged) > 0 {
			r.Status = "damaged"
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", group, v.summary(r))
		results = append(results, r)
	}

	if len(failures) == 0 {
		failures = append(failures, v.tracker.End())
	}
	if err := command.PrintJSON(cmd, results); err != nil {
		return err
	}
	switch {
	case slices.ContainsFunc(results, func(r verifyResult) bool { return len(r.Damaged) > r.Repairing }):
		return errors.Join(append(failures, command.Unhealthyf("objects are damaged or missing; %s",
			remedy.Advise("put them back", remedy.SkipObject.For("OBJECT"))))...)
	case slices.ContainsFunc(results, func(r verifyResult) bool { return r.Repairing > 0 }):
		return errors.Join(append(failures, command.Unhealthyf("objects are damaged or missing, and are being uploaded again; repeat the check later"))...)
	case !slices.ContainsFunc(results, func(r verifyResult) bool { return r.Status != stateOff }):
		return errors.New("there is no archive to check; see: raftmq tier status")
	}
	return errors.Join(failures...)
}

func parseTime(flag, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := when.Parse(text, time.Now())
	if err != nil {
		return at, command.Usagef("--%s: %v", flag, err)
	}
	return at, nil
}

// verifyGroup adds all steps of one broker group to r. It prints damaged objects as they are found, and the progress to
// standard error.
func (v *verifier) verifyGroup(cmd *cobra.Command, nodes *console.Nodes, r *verifyResult) error {
	part := fmt.Sprintln(r.Group, statusOf(nodes, r.Group).Archive, v.check.Quick, v.since, v.until)
	check := v.check
	if saved := (verifyPoint{}); v.tracker.Load(part, &saved) {
		v.tracker.Continues(r.Group)
		printDamaged(cmd, saved.Result.Damaged)
		if *r, check = saved.Result, saved.Next; check.Cursor == "" {
			return nil
		}
	}

	leader, err := command.LeaderClient(nodes, r.Group)
	if err != nil {
		return err
	}
	for {
		ctx, cancel := command.WithTimeout(cmd.Context(), v.admin.Timeout)
		step, err := console.TierClient(leader).VerifyTier(ctx, r.Group, check)
		cancel()
		if err != nil {
			return err
		}
		r.Intervals += step.Intervals
		r.Messages += step.Messages
		r.Bytes += step.Bytes
		maps.Copy(r.Damaged, step.Damaged)
		printDamaged(cmd, step.Damaged)
		r.Repairing += step.Repairing
		if step.Repairing > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: the leader uploads %s again from its log\n", r.Group, count(int64(step.Repairing), "object"))
		}
		check.Cursor = step.Cursor
		if err := v.tracker.Save(part, verifyPoint{*r, check}); err != nil || step.Cursor == "" {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: checked %s of %s, up to %s\n",
			r.Group, command.RoundSize(r.Bytes), command.RoundSize(r.Bytes+step.RemainingBytes), when.Zoned(step.Reached.Local()))
	}
}

func printDamaged(cmd *cobra.Command, damaged map[string]string) {
	for _, object := range slices.Sorted(maps.Keys(damaged)) {
		fmt.Fprintln(cmd.OutOrStdout(), command.Plain("DAMAGED "+object+": "+damaged[object]))
	}
}

func (v *verifier) summary(r verifyResult) string {
	switch {
	case r.Status == stateOff:
		return "no archive"
	case v.check.Quick:
		return fmt.Sprintf("%s; listed %s in %s", r.Status, command.RoundSize(r.Bytes), count(int64(r.Intervals), "interval"))
	}
	return fmt.Sprintf("%s; read %s in %s, with %s", r.Status, command.RoundSize(r.Bytes), count(int64(r.Intervals), "interval"), count(r.Messages, "message"))
}

func count(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
