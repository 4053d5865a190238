package events

import (
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/state"
)

// The hourly events of the continuous backup displace those of backup files, so each repeats the time of the last file.
const lastFileField = "last_file"

// RecordContinuousBackup records that a restore from an archive reaches the entry through.
func (rec *Recorder) RecordContinuousBackup(archive string, through uint64) {
	fields := []string{"through", strconv.FormatUint(through, 10), "to", "bucket", "archive", archive}
	if last := LastFileBackup(rec.state); !last.IsZero() {
		fields = append(fields, lastFileField, last.UTC().Format(time.RFC3339))
	}
	rec.Record(Backup, fields...)
}

// LastFileBackup returns the time of the broker group's newest backup to a file, or the zero time if there is none.
func LastFileBackup(s *state.State) (last time.Time) {
	for _, e := range s.Events(0) {
		if e.Kind != Backup {
			continue
		}
		at := time.UnixMilli(e.Time)
		if e.Fields["archive"] != "" {
			at, _ = time.Parse(time.RFC3339, e.Fields[lastFileField]) // zero without the field
		}
		if at.After(last) {
			last = at
		}
	}
	return last
}
