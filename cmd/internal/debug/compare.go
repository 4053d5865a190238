package debug

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/progress"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

func newDebugCompare(env command.Environment) *cobra.Command {
	var tracker progress.Tracker
	cmd := &cobra.Command{
		Use:   "compare DIR DIR...",
		Short: "Check that the logs of stopped members are identical where they overlap",
		Long: `Compare the logs of two or more stopped members of a broker group byte by byte, over the range that all of
them hold. A record has the same position on every member. DIR is a member's directory (data_dir/NODE/GROUP)
or a parent of such directories. Nothing is modified. The exit code is 0 if the logs are identical and 3 if
they differ.

A member that was disconnected before it stopped may hold uncommitted records that were never acknowledged. It
discards them when it reaches the leader, so let it catch up before you stop it.`,
		Example: "  raftmq debug compare ./raftmq-dev/n0/RaftNode00 ./raftmq-dev/n1/RaftNode00\n  raftmq debug compare ./raftmq-dev",
		Args:    command.Usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			var dirs []string
			for _, arg := range args {
				found, err := memberDirs(arg)
				if err != nil {
					return err
				}
				dirs = append(dirs, found...)
			}
			if len(dirs) < 2 {
				return command.Usagef("compare needs the directories of at least two members")
			}
			if err := tracker.Begin(cmd); err != nil {
				return err
			}
			return compareMembers(cmd, &tracker, dirs)
		},
	}
	tracker.AddFlag(cmd)
	return command.WithJSON(cmd)
}

// compareMembers verifies each log, and compares it with the first one of its broker group.
func compareMembers(cmd *cobra.Command, tracker *progress.Tracker, dirs []string) error {
	groups := map[commitlog.UUID][]*stoppedLog{}
	for _, dir := range dirs {
		l, err := openStoppedLog(dir)
		if err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
		defer l.release()
		if err := l.verify(cmd.Context(), tracker); err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
		groups[l.report.Group] = append(groups[l.report.Group], l)
	}
	different := 0
	var results []compareResult
	for _, logs := range groups {
		if len(logs) == 1 {
			return command.Usagef("%s: the other directories belong to another broker group", logs[0].dir)
		}
		for _, l := range logs[1:] {
			equal, err := compareLogs(cmd, tracker, logs[0], l)
			if err != nil {
				return err
			}
			results = append(results, compareResult{l.dir, logs[0].dir, equal})
			if !equal {
				different++
			}
		}
	}
	if err := errors.Join(command.PrintJSON(cmd, results), tracker.End()); err != nil {
		return err
	}
	if different > 0 {
		return command.Unhealthyf("%d logs differ; keep the files of all members", different)
	}
	return nil
}

// compareLogs prints whether two logs are equal where they overlap.
func compareLogs(cmd *cobra.Command, tracker *progress.Tracker, a, b *stoppedLog) (equal bool, err error) {
	out, name, part := cmd.OutOrStdout(), a.dir+" and "+b.dir, a.identity()+" and "+b.identity()
	from, to := max(a.report.FirstPosition, b.report.FirstPosition), min(a.report.NextPosition, b.report.NextPosition)
	if from >= to {
		return false, fmt.Errorf("%s (position %d to %d) and %s (%d to %d) do not overlap", a.dir, a.report.FirstPosition, a.report.NextPosition, b.dir, b.report.FirstPosition, b.report.NextPosition)
	}
	const chunk = 1 << 20
	left, right := make([]byte, chunk), make([]byte, chunk)
	at := from
	if tracker.Load(part, &at) {
		tracker.Continues(name)
	}
	for at < to {
		if err := tracker.Advance(cmd.Context(), name, part, int64(at-from), int64(to-from), func() (any, error) { return at, nil }); err != nil {
			return false, err
		}
		n := min(chunk, int(to-at))
		if err := a.readAt(left[:n], at); err != nil {
			return false, err
		}
		if err := b.readAt(right[:n], at); err != nil {
			return false, err
		}
		if !bytes.Equal(left[:n], right[:n]) {
			for left[0] == right[0] {
				left, right, at = left[1:], right[1:], at+1
			}
			fmt.Fprintf(out, "WRONG: %s and %s differ at position %d (compared from %d to %d)\n", a.dir, b.dir, at, from, to)
			return false, nil
		}
		at += offset.Physical(n)
	}
	fmt.Fprintf(out, "%s and %s: equal from position %d to %d, %d bytes\n", a.dir, b.dir, from, to, to-from)
	return true, tracker.Save(part, to)
}

// stoppedLog is the log of a member that is kept from starting.
type stoppedLog struct {
	dir      string
	report   commitlog.Report
	release  func()
	segments []stoppedSegment // by position
}

type stoppedSegment struct {
	first offset.Physical
	path  string
}

func openStoppedLog(dir string) (*stoppedLog, error) {
	release, err := lockMember(dir)
	if err != nil {
		return nil, fmt.Errorf("%s: the member is running; stop it first", dir)
	}
	l := &stoppedLog{dir: dir, release: release}
	if l.report, err = commitlog.Describe(vfs.OS(), filepath.Join(dir, commitlogDir)); err == nil {
		err = l.list()
	}
	if err != nil {
		release()
		return nil, err
	}
	return l, nil
}

// identity changes whenever the log does.
func (l *stoppedLog) identity() string {
	return fmt.Sprintln(l.dir, l.report.Instance, l.report.FirstPosition, l.report.NextPosition)
}

// verify checks every record.
func (l *stoppedLog) verify(ctx context.Context, tracker *progress.Tracker) error {
	var v commitlog.Verification
	part, first := l.identity(), l.report.FirstPosition
	if tracker.Load(part, &v.From) {
		tracker.Continues(l.dir)
	}
	v.Visit = func(at offset.Physical, e commitlog.Entry) error {
		if len(v.Report.Problems) == 0 { // else a later run must meet the damage again
			v.From = e.Index + 1
		}
		return tracker.Advance(ctx, l.dir, part, int64(at-first), int64(l.report.NextPosition-first), func() (any, error) { return v.From, nil })
	}
	if err := v.Run(vfs.OS(), filepath.Join(l.dir, commitlogDir)); err != nil {
		return err
	}
	return tracker.Save(part, v.From)
}

// list finds the segments: the files that are named by a position.
func (l *stoppedLog) list() error {
	files, err := os.ReadDir(filepath.Join(l.dir, commitlogDir))
	if err != nil {
		return err
	}
	for _, f := range files {
		if first, err := strconv.ParseInt(f.Name(), 10, 64); err == nil && len(f.Name()) == len(offset.Physical(0).String()) {
			l.segments = append(l.segments, stoppedSegment{offset.Physical(first), filepath.Join(l.dir, commitlogDir, f.Name())})
		}
	}
	sort.Slice(l.segments, func(i, j int) bool { return l.segments[i].first < l.segments[j].first })
	return nil
}

// readAt fills b with the stream's bytes from a position on, across segments.
func (l *stoppedLog) readAt(b []byte, at offset.Physical) error {
	for len(b) > 0 {
		i := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].first > at }) - 1
		if i < 0 {
			return fmt.Errorf("%s: no segment holds position %d", l.dir, at)
		}
		n := len(b)
		if i+1 < len(l.segments) {
			n = min(n, int(l.segments[i+1].first-at))
		}
		if err := readFileAt(b[:n], l.segments[i].path, commitlog.SegmentHeaderSize+int64(at-l.segments[i].first)); err != nil {
			return err
		}
		b, at = b[n:], at+offset.Physical(n)
	}
	return nil
}

func readFileAt(b []byte, path string, at int64) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(b, at)
	return err
}

// compareResult is one element of the JSON output of raftmq debug compare.
type compareResult struct {
	Dir          string `json:"dir"`
	ComparedWith string `json:"compared_with"`
	Equal        bool   `json:"equal"`
}
