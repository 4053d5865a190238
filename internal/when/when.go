package when

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ErrTime is a text that is no point in time; the error says what to write.
var ErrTime = errors.New("use a time such as 2026-01-31, 2026-01-31 14:00, 14:00 for today, 2026-01-31T14:00:00+08:00, or 90m, 2h or 3d for that long ago")

// Layout is how times are shown.
const Layout = "2006-01-02 15:04:05 -07:00"

// Zoned is t with its zone.
func Zoned(t time.Time) string { return t.Format(Layout) }

// dates and clocks are the parts of a time that stand before its zone. The last clock is that of RocketMQ's tools.
var (
	dates  = []string{"2006-01-02", "2006/01/02", "2006.01.02", "20060102"}
	clocks = []string{"15:04:05.999999999", "15:04", "15:04:05:000"}
	zones  = []string{"", "Z07:00", "Z0700", " Z07:00", " Z0700", " -07"}
)

// Parse reads a point in time. One without a zone is in that of now.
func Parse(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	switch lower := strings.ToLower(text); lower {
	case "now":
		return now, nil
	case "today", "yesterday":
		y, m, d := now.Date()
		if lower == "yesterday" {
			d--
		}
		return time.Date(y, m, d, 0, 0, 0, 0, now.Location()), nil
	default:
		if ago, ok := duration(lower); ok {
			return now.Add(-ago), nil
		}
	}
	if rest, ok := strings.CutSuffix(text, " UTC"); ok {
		text = rest + "Z"
	}
	if t, ok := absolute(text, now); ok {
		return t, nil
	}
	return time.Time{}, fmt.Errorf("%q is not a time: %w", text, ErrTime)
}

// absolute tries each way to write a date, a time of the day, or both.
func absolute(text string, now time.Time) (time.Time, bool) {
	for _, zone := range zones {
		for _, clock := range clocks {
			if t, err := time.ParseInLocation("2006-01-02 "+clock+zone, now.Format("2006-01-02 ")+text, now.Location()); err == nil {
				return t, true
			}
			for _, date := range dates {
				for _, between := range []string{" ", "T", "#"} {
					if t, err := time.ParseInLocation(date+between+clock+zone, text, now.Location()); err == nil {
						return t, true
					}
				}
			}
		}
	}
	for _, date := range dates[:3] {
		if t, err := time.ParseInLocation(date, text, now.Location()); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// duration reads how long ago something was: Go's durations, and days.
func duration(text string) (time.Duration, bool) {
	return Duration(strings.TrimSpace(strings.TrimPrefix(strings.TrimSuffix(text, " ago"), "-")))
}

// Duration reads a duration in Go's notation that may begin with days, such as 1d12h. It must not be negative.
func Duration(text string) (time.Duration, bool) {
	days, rest, ok := strings.Cut(text, "d")
	if !ok {
		d, err := time.ParseDuration(text)
		return d, err == nil && d >= 0 && text != "0"
	}
	n, err := strconv.ParseUint(days, 10, 16)
	if err != nil {
		return 0, false
	}
	d := time.Duration(n) * 24 * time.Hour
	if rest == "" {
		return d, true
	}
	more, err := time.ParseDuration(rest)
	return d + more, err == nil && more >= 0 && d+more >= 0
}
