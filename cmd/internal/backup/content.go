package backup

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// content is what a backup holds.
type content struct {
	File string `json:"file"`
	raftlog.BackupManifest
	LogBytes       int64                `json:"log_bytes"`
	FirstAppended  time.Time            `json:"first_appended"`
	Topics         []state.TopicContent `json:"topics"`
	ConsumerGroups int                  `json:"consumer_groups"`
}

// contents is the JSON output about several backups.
type contents struct {
	Backups []*content `json:"backups"`
}

// readContent reads a backup to its end. What verifies is what a member can start with: the state machine has run over
// it.
func readContent(name string, r io.Reader) (*content, error) {
	b, err := raftlog.OpenBackup(r)
	if err != nil {
		return nil, err
	}
	return (&visitor{Replay: state.NewReplay()}).read(name, b)
}

func (v *visitor) read(name string, b *raftlog.BackupReader) (*content, error) {
	if err := b.Verify(v); err != nil {
		return nil, err
	}
	return &content{
		File:           name,
		BackupManifest: b.Manifest,
		LogBytes:       int64(b.Manifest.EndPosition - b.Manifest.FirstPosition),
		FirstAppended:  v.first,
		Topics:         v.Topics(),
		ConsumerGroups: v.Groups(),
	}, nil
}

// visitor remembers when the log begins.
type visitor struct {
	*state.Replay
	first     time.Time
	isResumed bool                            // Replay is past the snapshot of the backup
	passed    func(end offset.Physical) error // is called after each entry; may be nil
}

func (v *visitor) Image(index offset.Index, src io.Reader) error {
	if v.isResumed {
		return nil
	}
	return v.Replay.Image(index, src)
}

func (v *visitor) Entry(at offset.Physical, e commitlog.Entry) error {
	if v.first.IsZero() {
		v.first = e.AppendedAt.UTC()
	}
	if err := v.Replay.Entry(at, e); err != nil || v.passed == nil {
		return err
	}
	return v.passed(at + offset.Physical(len(e.Data)))
}

// localPartOnly describes the backup of a broker group that has a second tier.
func localPartOnly(archive string) string {
	return "the backup holds only the local log; older messages are in the bucket, in archive " + command.Plain(archive)
}

// print writes what people want to know.
func (c *content) print(out io.Writer) {
	fmt.Fprintf(out, "%s: intact\n", c.File)
	command.Table(out, [][]string{
		{"broker group", c.Group},
		{"copied from", fmt.Sprintf("%s by raftmq %s", c.Member, c.Version)},
		{"started", c.Created.Format(time.RFC3339)},
		{"log", fmt.Sprintf("%s, entries %d to %d", command.RoundSize(c.LogBytes), c.FirstIndex, c.LastIndex)},
		{"from", fmt.Sprintf("%s to %s", c.FirstAppended.Format(time.RFC3339), c.LastAppended.Format(time.RFC3339))},
		{"consumer groups", strconv.Itoa(c.ConsumerGroups)},
	})
	if c.Archive != "" {
		fmt.Fprintln(out, localPartOnly(c.Archive))
	}
	rows := [][]string{{"TOPIC", "QUEUES", "MESSAGES"}}
	for _, t := range c.Topics {
		if t.Messages > 0 {
			rows = append(rows, []string{t.Name, strconv.Itoa(int(t.Queues)), strconv.FormatInt(t.Messages, 10)})
		}
	}
	fmt.Fprintln(out)
	command.Table(out, rows)
	fmt.Fprintf(out, "%d other topics without messages\n", len(c.Topics)+1-len(rows))
}
