package stats

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/state"
)

// AddRuntimeInfo adds rates and totals to the table of a GET_BROKER_RUNTIME_INFO response. Tools compute today's and
// yesterday's traffic as differences of the totals.
func (m *Metrics) AddRuntimeInfo(table map[string]string) {
	today, yesterday := m.daily.atMidnight()
	puts, gets := m.putCount(), m.getCount()
	for name, value := range map[string]string{
		"putTps":                      m.puts.String(),
		"getFoundTps":                 m.found.String(),
		"getMissTps":                  m.misses.String(),
		"getTotalTps":                 formatRates(&m.found, &m.misses),
		"getTransferredTps":           m.gets.String(),
		"getTransferedTps":            m.gets.String(), // 4.x spells it so
		"putMessageTimesTotal":        strconv.FormatInt(puts.messages, 10),
		"putMessageSizeTotal":         strconv.FormatInt(puts.bytes, 10),
		"putMessageAverageSize":       average(puts.bytes, puts.messages),
		"putMessageDistributeTime":    m.sendLatency.String(),
		"putLatency99":                fmt.Sprintf("%.2f", m.sendLatency.quantile(0.99)),
		"putLatency999":               fmt.Sprintf("%.2f", m.sendLatency.quantile(0.999)),
		"putMessageEntireTimeMax":     strconv.FormatInt(m.sendLatency.longest.Load(), 10),
		"getMessageEntireTimeMax":     strconv.FormatInt(m.longestRead.Load(), 10),
		"msgPutTotalTodayNow":         strconv.FormatInt(puts.messages, 10),
		"msgPutTotalTodayMorning":     strconv.FormatInt(today.puts, 10),
		"msgPutTotalYesterdayMorning": strconv.FormatInt(yesterday.puts, 10),
		"msgGetTotalTodayNow":         strconv.FormatInt(gets.messages, 10),
		"msgGetTotalTodayMorning":     strconv.FormatInt(today.gets, 10),
		"msgGetTotalYesterdayMorning": strconv.FormatInt(yesterday.gets, 10),
	} {
		table[name] = value
	}
}

func average(sum, n int64) string {
	if n == 0 {
		return "0"
	}
	return strconv.FormatFloat(float64(sum)/float64(n), 'f', 1, 64)
}

// Earliest returns the wall time, in Unix milliseconds, from which messages are retained: that of the oldest log
// boundary, or the start of this process if that is earlier.
func Earliest(s *state.State, started time.Time) int64 {
	times := []int64{started.UnixMilli()}
	for _, b := range s.Boundaries() {
		times = append(times, b.WallTime)
	}
	return slices.Min(times)
}
