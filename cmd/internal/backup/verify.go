package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/progress"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

func newVerify(env command.Environment) *cobra.Command {
	o := &command.Output{}
	var tracker progress.Tracker
	cmd := &cobra.Command{
		Use:   "verify FILE...",
		Short: "Verify backups and show their contents",
		Long: `Verify every checksum and replay the log through the state machine, as a member does at startup. The command
changes no backup and needs no cluster. Use - as FILE for standard input, which --resume cannot continue.

The exit code is 0 if all backups are intact and 3 if one is not.`,
		Example: `  raftmq backup verify RaftNode00-20260102T030405Z.tar
  raftmq backup verify /backups/*-20260102T030405Z.tar
  zstd -dc RaftNode00.tar.zst | raftmq backup verify -`,
		Args: command.Usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Check(); err != nil {
				return err
			}
			if err := tracker.Begin(cmd); err != nil {
				return err
			}

			intact := []*content{}
			var failures []error
			for _, name := range args {
				if c, err := verify(cmd.Context(), &tracker, name, env.Stdin); err != nil {
					failures = append(failures, err)
				} else {
					intact = append(intact, c)
				}
			}
			isUnfinished := func(err error) bool { return !errors.Is(err, raftlog.ErrBackup) }
			if !slices.ContainsFunc(failures, isUnfinished) {
				failures = append(failures, tracker.End())
			}
			if len(intact) == 0 {
				return errors.Join(failures...)
			}

			printAll := func() {
				for i, c := range intact {
					if i > 0 {
						fmt.Fprintln(cmd.OutOrStdout())
					}
					c.print(cmd.OutOrStdout())
				}
			}
			if len(args) == 1 {
				return errors.Join(append(failures, o.Print(cmd, intact[0], printAll))...)
			}
			return errors.Join(append(failures, o.Print(cmd, contents{intact}, printAll))...)
		},
	}

	o.Add(cmd)
	tracker.AddFlag(cmd)
	return cmd
}

// verifyPoint is what --resume saves of a backup.
type verifyPoint struct {
	Backup raftlog.BackupPoint
	Replay state.ReplayPoint
	First  time.Time
}

// partOf identifies the content of a file. It is "" for a stream, which cannot be continued.
func partOf(name string) string {
	info, err := os.Stat(name)
	if name == stdio || err != nil || !info.Mode().IsRegular() {
		return ""
	}
	return fmt.Sprintln(name, info.Size(), info.ModTime().UnixNano())
}

func verify(ctx context.Context, tracker *progress.Tracker, name string, stdin io.Reader) (*content, error) {
	in, err := openSource(context.WithoutCancel(ctx), name, stdin) // ctx ends the work after an entry, where it can continue
	if err != nil {
		return nil, err
	}
	defer in.Close()
	b, err := raftlog.OpenBackup(in)
	if err != nil {
		return nil, unusable(name, err)
	}

	v := &visitor{Replay: state.NewReplay()}
	part := partOf(name)
	m := &b.Manifest
	if saved := (verifyPoint{}); tracker.Load(part, &saved) {
		if replay, err := state.ResumeReplay(saved.Replay); err == nil { // else all is read again
			tracker.Continues(name)
			b.From, v = &saved.Backup, &visitor{Replay: replay, first: saved.First, isResumed: true}
		}
	}
	point := func() (any, error) {
		backup, backupErr := b.Point()
		replay, replayErr := v.Point()
		return verifyPoint{backup, replay, v.first}, errors.Join(backupErr, replayErr)
	}
	v.passed = func(end offset.Physical) error {
		return tracker.Advance(ctx, name, part, int64(end-m.FirstPosition), int64(m.EndPosition-m.FirstPosition), point)
	}

	c, err := v.read(name, b)
	if err != nil {
		return nil, unusable(name, err)
	}
	return c, nil
}
