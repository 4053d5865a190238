package stats

import (
	"sync"
	"time"
)

// dailyTotals holds this process's totals at the last two local midnights. RocketMQ's tools derive today's and
// yesterday's traffic from them (BrokerStats).
type dailyTotals struct {
	mu               sync.Mutex
	day              int // the day of the year; 0 before the first update
	today, yesterday totals
}

// totals counts the messages stored and delivered since the process started.
type totals struct{ puts, gets int64 }

// update saves the totals if a new day has begun since the previous call.
func (d *dailyTotals) update(now time.Time, sum totals) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if day := now.YearDay(); d.day != day {
		if d.day > 0 {
			d.today, d.yesterday = sum, d.today
		}
		d.day = day
	}
}

// atMidnight returns the totals at the start of today and of yesterday.
func (d *dailyTotals) atMidnight() (today, yesterday totals) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.today, d.yesterday
}
