package config

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var bareNumber = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?$`)

// quantity reads a duration or a size. A number without a unit is refused with what was probably meant.
func (f *field) quantity(raw any) (any, error) {
	var written string
	switch raw := raw.(type) {
	case string:
		written = strings.TrimSpace(raw)
	case int64:
		written = strconv.FormatInt(raw, 10)
	case float64:
		written = strconv.FormatFloat(raw, 'f', -1, 64)
	default:
		return nil, &fault{"is " + kindName(raw) + ", not " + f.kind.what(), ""}
	}
	switch {
	case strings.HasPrefix(written, "-"):
		return nil, &fault{written + " is below zero", ""}
	case bareNumber.MatchString(written):
		return nil, &fault{f.kind.what() + " needs a unit", f.meantBy(written)}
	case f.kind == duration:
		return ParseDuration(written)
	}
	return ParseBytes(written)
}

func (k fieldKind) what() string {
	if k == size {
		return "a size"
	}
	return "a duration"
}

// meantWithin is the largest factor by which a suggested value may differ from the usual one.
const meantWithin = 30

// bytesFrom is the least number that stands for bytes, as in files of RocketMQ's, whatever is usual for the key.
const bytesFrom = 1 << 20

// meantBy proposes the units that bring number near to what is usual for the key, the nearest first: 72 is 72h for a
// retention of 3d.
func (f *field) meantBy(number string) string {
	type proposal struct {
		text     string
		distance float64
	}
	units := []string{"ms", "s", "m", "h", "d"}
	if f.kind == size {
		units = []string{"B", "KiB", "MiB", "GiB", "TiB"}
		if v, err := f.parse(number+"B", true); err == nil && amount(v) >= bytesFrom {
			return fmt.Sprintf("write %q", show(v))
		}
	}

	var near []proposal
	for _, unit := range units {
		v, err := f.parse(number+unit, true)
		if err != nil {
			continue
		}
		text := number + unit
		if unit == "B" {
			text = show(v) // 1073741824 is read more easily as 1GiB
		}
		switch distance := math.Abs(math.Log(amount(v) / amount(f.usual))); {
		case amount(v) == 0:
			zero := "0s"
			if f.kind == size {
				zero = "0B"
			}
			return fmt.Sprintf("write %q", zero)
		case distance <= math.Log(meantWithin):
			near = append(near, proposal{text, distance})
		}
	}

	slices.SortStableFunc(near, func(a, b proposal) int { return cmp.Compare(a.distance, b.distance) })
	switch len(near) {
	case 0:
		return "write it with one of " + strings.Join(units, ", ")
	case 1:
		return fmt.Sprintf("write %q", near[0].text)
	}
	return fmt.Sprintf("write %q or %q", near[0].text, near[1].text)
}

func amount(v any) float64 {
	switch v := v.(type) {
	case time.Duration:
		return float64(v)
	case Bytes:
		return float64(v)
	}
	return 0
}
