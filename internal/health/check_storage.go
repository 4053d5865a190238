package health

import (
	"math"
	"time"
)

// CheckBackup judges the age of a broker group's last backup. The zero time means that there never was one, which is
// not a finding.
func (t *Thresholds) CheckBackup(group string, last, now time.Time) []Finding {
	if age := now.Sub(last); !last.IsZero() && age > t.BackupAge {
		return []Finding{BackupOld.Find("group", group, "hours", number(age/time.Hour))}
	}
	return nil
}

// FileBackupsEndAfter is how long a backup file is missed while the continuous backup works. After that it counts as
// the last one that was wanted.
const FileBackupsEndAfter = 7 * 24 * time.Hour

// CheckFileBackup judges the age of the last backup file, where a newer continuous backup satisfies CheckBackup.
func (t *Thresholds) CheckFileBackup(group string, file, last, now time.Time) []Finding {
	if age := now.Sub(file); age > t.BackupAge && age-t.BackupAge < FileBackupsEndAfter && now.Sub(last) <= t.BackupAge {
		return []Finding{FileBackupOld.Find("group", group, "hours", number(age/time.Hour))}
	}
	return nil
}

// Disk has the facts about the disk of one member, in bytes.
type Disk struct {
	Node          string
	Free, Reserve int64
	SetAside      int64     // what sends must leave besides the reserve
	History       []float64 // the free space during Thresholds.DiskWindow, oldest first, with NaN where it is unknown
	Step          time.Duration

	// These are as in broker.DiskOutlook, and zero for a member of a release before 0.8.
	FreeMin, Room int64
	Deletes       bool
	Held          func(window time.Duration) (history []float64, step time.Duration)

	RetentionFits time.Duration // how long the disk keeps messages, if that is less than their retention
}

// Backlog is the size of the messages in the log that a consumer group has not read of a topic.
type Backlog struct {
	ConsumerGroup, Topic string
	Bytes                int64
	TooMany              bool // see broker.Backlog
}

func (b Backlog) tooManyFinding(group string) Finding {
	f := TooManyUnread.Find("group", group, "topic", b.Topic)
	if b.ConsumerGroup == "" {
		return f.withDetail("no consumer group reads the topic")
	}
	f.Params["consumer"] = b.ConsumerGroup
	return f.withDetail("consumer group " + b.ConsumerGroup + " has not read them")
}

func (b Backlog) finding(group string) Finding {
	f := LogHeldByTopic.Find("group", group, "topic", b.Topic)
	if b.ConsumerGroup != "" {
		f = LogHeldByConsumer.Find("group", group, "consumer", b.ConsumerGroup, "topic", b.Topic)
	}
	if b.Bytes > 0 {
		f.Params["bytes"] = number(b.Bytes)
	}
	return f.withWeight(b.Bytes)
}

// Holder is what keeps the oldest part of a broker group's log; see broker.LogHolder.
type Holder struct{ Kind, ConsumerGroup, Topic string }

func isDiskLow(free, reserve int64) bool { return free < DiskLowFactor*reserve }

// CheckDisks reports the disks of a broker group that fill up and, if any of them is short of space, what holds the
// log.
func (t *Thresholds) CheckDisks(group string, disks []Disk, h Holder, backlogs ...Backlog) (found []Finding) {
	short := false
	for _, d := range disks {
		found = append(found, t.CheckDiskTrend(group, d)...)
		hasNoRoom := d.Held != nil && d.Room == 0
		short = short || len(found) > 0 || isDiskLow(d.Free-d.SetAside, d.Reserve) || hasNoRoom
	}
	switch {
	case !short:
	case len(backlogs) > 0:
		for _, b := range backlogs {
			found = append(found, b.finding(group))
			if b.TooMany {
				found = append(found, b.tooManyFinding(group))
			}
		}
	case h.Topic != "":
		found = append(found, Backlog{ConsumerGroup: h.ConsumerGroup, Topic: h.Topic}.finding(group))
	case phrases["holder"][h.Kind] != "":
		found = append(found, LogHeld.Find("group", group, "holder", h.Kind))
	}
	for _, d := range disks {
		if d.RetentionFits > 0 {
			found = append(found, RetentionTooLong.Find("node", d.Node, "group", group, "seconds_left", number(d.RetentionFits/time.Second)))
		}
	}
	return found
}

// CheckDiskTrend reports a disk that will be full within the horizon. The growth of its held space decides. Otherwise
// it reports free space that falls fast, because log that has been read is then deleted before its retention ends.
func (t *Thresholds) CheckDiskTrend(group string, d Disk) []Finding {
	filling := func(seconds float64, cost string) []Finding {
		left := int64(max(seconds, 0))
		return []Finding{DiskFilling.Find("node", d.Node, "group", group, "cost", cost,
			"seconds_left", number(left), "hours", number(left/3600), "free_bytes", number(d.Free))}
	}
	switch seconds := t.secondsUntilFull(d); {
	case d.Held == nil:
	case d.Room == 0 && d.Deletes:
		return []Finding{DiskAtLimit.Find("node", d.Node, "group", group)}
	case d.Room == 0:
		return nil // CheckNodes reports it
	case math.IsInf(seconds, 1):
	case d.Deletes:
		return filling(seconds, "unread")
	default:
		return filling(seconds, "sends")
	}
	fall := -perSecond(d.History, d.Step, t.DiskWindow)
	if isDiskLow(d.Free-d.SetAside, d.Reserve) || fall*t.DiskHorizon.Seconds() <= float64(d.Free-d.Reserve) {
		return nil
	}
	return filling(float64(d.Free-max(d.FreeMin, d.Reserve))/fall, "oldest")
}

// secondsUntilFull returns infinity unless the held space uses up the room within the horizon. A burst comes first.
func (t *Thresholds) secondsUntilFull(d Disk) float64 {
	if d.Held == nil {
		return math.Inf(1)
	}
	for _, divisor := range []time.Duration{DiskBurstDivisor, 1} {
		window, horizon := t.DiskWindow/divisor, t.DiskHorizon/divisor
		history, step := d.Held(window)
		if growth := perSecond(history, step, window); growth*horizon.Seconds() > float64(d.Room) {
			return float64(d.Room) / growth
		}
	}
	return math.Inf(1)
}

// perSecond returns the slope of a history, or 0 if less than half of the window has been measured.
func perSecond(history []float64, step, window time.Duration) float64 {
	slope, span := linearTrend(history)
	if span == 0 || time.Duration(span)*step < window/2 {
		return 0
	}
	return slope / step.Seconds()
}

// linearTrend fits a line to the known values by least squares, as Prometheus' deriv does. It returns the line's slope,
// and the distance between the first and the last known value.
func linearTrend(values []float64) (slope float64, span int) {
	var n, sumX, sumY, sumXX, sumXY float64
	first := -1
	for i, y := range values {
		if math.IsNaN(y) {
			continue
		}
		if first < 0 {
			first = i
		}
		x, y := float64(i-(len(values)-1)), y-values[first] // small numbers keep their precision
		n++
		sumX += x
		sumY += y
		sumXX += x * x
		sumXY += x * y
		span = i - first
	}
	if span == 0 {
		return 0, 0
	}
	return (n*sumXY - sumX*sumY) / (n*sumXX - sumX*sumX), span
}
