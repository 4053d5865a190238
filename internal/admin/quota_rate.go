package admin

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/units"
)

// rateForm matches a number, a unit and a period, as in "1,500", "2.5k msgs/s" and "10 MiB per minute". A comma only
// separates thousands.
var rateForm = regexp.MustCompile(`^([-+]?(?:\d{1,3}(?:,\d{3})+|\d[\d_]*)?(?:\.\d+)?(?:[eE][-+]?\d+)?)\s*([A-Za-z ]*?)\s*(?:(?:/|\bper )\s*([A-Za-z]+))?$`)

var periodSeconds = map[string]float64{
	"": 1, "s": 1, "sec": 1, "second": 1, "m": 60, "min": 60, "minute": 60, "h": 3600, "hr": 3600, "hour": 3600, "d": 86400, "day": 86400,
}

// parseRate returns a rate per second, or +Inf for "unlimited". unitOf returns the factor for the unit that follows the
// number.
func parseRate(text string, unitOf func(unit string) (float64, error)) (float64, error) {
	text = strings.TrimSpace(text)
	if strings.EqualFold(text, "unlimited") || strings.EqualFold(text, "none") {
		return math.Inf(1), nil
	}
	parts := rateForm.FindStringSubmatch(text)
	if parts == nil {
		parts = make([]string, 4)
	}

	number, err := strconv.ParseFloat(strings.NewReplacer(",", "", "_", "").Replace(parts[1]), 64)
	if err != nil {
		return 0, errors.New("use a rate such as 500, 2.5k/s or 600/min for messages and 10MiB/s for bytes, or unlimited")
	}
	if number <= 0 {
		return 0, errors.New("a limit must be greater than zero; unlimited removes it")
	}

	if parts[3] == "M" {
		return 0, errors.New(`the period "M" can be minutes or months; write min, or a rate per day`)
	}
	seconds, known := periodSeconds[strings.ToLower(parts[3])]
	if !known {
		return 0, fmt.Errorf("unknown period %q: use s, min, h or d", parts[3])
	}
	factor, err := unitOf(strings.ReplaceAll(parts[2], " ", ""))
	if err != nil {
		return 0, err
	}

	rate := min(number*factor/seconds, math.MaxFloat64) // an overflow must not mean "unlimited"
	return rate, CheckQuotaRate(rate)
}

func isBytes(limit string) bool {
	return limit == LimitSendBytes || limit == LimitConsumeBytes
}

// ParseLimit parses the rate of one of a quota's limits, such as LimitSendBytes. Unlimited is +Inf.
func ParseLimit(limit, text string) (float64, error) {
	if isBytes(limit) {
		return parseRate(text, byteUnit)
	}
	return parseRate(text, messageUnit)
}

// FormatLimit returns a text from which ParseLimit gets exactly the given rate.
func FormatLimit(limit string, perSecond float64) string {
	format := FormatMessageRate
	if isBytes(limit) {
		format = FormatByteRate
	}
	for _, period := range []string{"s", "min", "h", "d"} {
		text := strings.TrimSuffix(format(perSecond*periodSeconds[period]), "s") + period
		if rate, _ := ParseLimit(limit, text); rate == perSecond {
			return text
		}
	}
	return strconv.FormatFloat(perSecond, 'f', -1, 64) + "/s"
}

// messageUnit returns the factor of a unit such as "", "k" or "msgs".
func messageUnit(unit string) (float64, error) {
	prefix := strings.ToLower(unit)
	for _, noun := range []string{"messages", "message", "msgs", "msg", "tps"} {
		prefix = strings.TrimSuffix(prefix, noun)
	}
	if factor, known := map[string]float64{"": 1, "k": 1e3, "m": 1e6}[prefix]; known {
		return factor, nil
	}
	return 0, fmt.Errorf("unknown unit %q: a number of messages has none, or k or M", unit)
}

// byteUnit returns the bytes of a unit of the cluster file, such as "MiB", or of a bandwidth, such as "MBps", "Mbit" or
// "Mbps".
func byteUnit(unit string) (float64, error) {
	size, perByte := unit, 1.0
	if prefix, ok := cutSuffixFold(unit, "bytes", "byte"); ok {
		size = prefix + "B"
	} else if prefix, ok := cutSuffixFold(unit, "bits", "bit"); ok {
		size, perByte = prefix+"B", 8
	} else if prefix, ok := cutSuffixFold(unit, "bps"); ok {
		size = prefix + "B"
		if unit[len(prefix)] == 'b' {
			perByte = 8
		}
	}
	bytes, err := units.ParseSize("1" + cmp.Or(size, "B"))
	if err != nil {
		return 0, fmt.Errorf("unit %q is unknown or ambiguous: use B, KiB, MiB or GiB (powers of 1024), or kB, MB, GB or Mbit (powers of 1000)", unit)
	}
	return float64(bytes) / perByte, nil
}

// cutSuffixFold removes the first of the lower-case suffixes that the ASCII text ends with, in any letter case.
func cutSuffixFold(text string, suffixes ...string) (prefix string, found bool) {
	for _, suffix := range suffixes {
		if strings.HasSuffix(strings.ToLower(text), suffix) {
			return text[:len(text)-len(suffix)], true
		}
	}
	return text, false
}

// FormatMessageRate prints a rate of messages for a table, or "-" for 0, which stands for no limit.
func FormatMessageRate(perSecond float64) string {
	if perSecond == 0 {
		return "-"
	}
	return formatRateNumber(perSecond) + "/s"
}

// FormatByteRate is FormatMessageRate for bytes. It uses the largest unit that gives a whole number.
func FormatByteRate(perSecond float64) string {
	if perSecond == 0 {
		return "-"
	}
	for _, unit := range []struct {
		name  string
		bytes float64
	}{{"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10}, {"kB", 1e3}} {
		if math.Mod(perSecond, unit.bytes) == 0 {
			return formatRateNumber(perSecond/unit.bytes) + unit.name + "/s"
		}
	}
	return formatRateNumber(perSecond) + "B/s"
}

// formatRateNumber rounds to four decimal places, which is enough for the smallest limit.
func formatRateNumber(n float64) string {
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(n, 'f', 4, 64), "0"), ".")
}
