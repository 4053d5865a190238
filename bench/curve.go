package bench

import (
	"fmt"
	"html"
	"math"
	"slices"
)

// A system is overloaded if a higher share of its sends fails, or if its p99 is higher.
const (
	overloadFailedShare = 0.01
	overloadMicros      = 1_000_000
)

// LoadPoint is the end-to-end latency at one offered rate.
type LoadPoint struct {
	Rate       float64 `json:"rate"`
	P99        int64   `json:"p99_us,omitempty"`
	Overloaded bool    `json:"overloaded,omitempty"`
}

// MeasureCurve offers rising rates until the system falls behind. The higher rates then count as overloaded too.
func MeasureCurve(rates []float64, offer func(rate float64) (*Run, error)) (curve []LoadPoint, err error) {
	overloaded := false
	for _, rate := range rates {
		p := LoadPoint{Rate: rate}
		if !overloaded {
			run, err := offer(rate)
			if err != nil {
				return curve, err
			}
			p.P99, overloaded = run.delivered().Latency.P99, !run.keptUp()
		}
		p.Overloaded = overloaded
		curve = append(curve, p)
	}
	return curve, nil
}

// keptUp reports whether the system took and delivered the load of an open loop.
func (r *Run) keptUp() bool {
	sent := r.Main()
	tookAll := sent.Messages > 0 && float64(sent.Errors+r.Unsent) <= overloadFailedShare*float64(sent.Messages)
	return tookAll && r.delivered().Latency.P99 <= overloadMicros && !r.backlogGrows()
}

// Curve has the points of one system from all rounds.
type Curve struct {
	Name   string
	Points []LoadPoint
}

// sustained returns the rates up to the first at which the median round was overloaded, with their latencies. An
// overloaded round counts as infinitely slow, so that it cannot improve a median.
func (c Curve) sustained() (rates []float64, latencies []Spread) {
	byRate := map[float64][]float64{}
	for _, p := range c.Points {
		latency := float64(p.P99)
		if p.Overloaded {
			latency = math.Inf(1)
		}
		rates, byRate[p.Rate] = append(rates, p.Rate), append(byRate[p.Rate], latency)
	}
	slices.Sort(rates)
	for _, rate := range slices.Compact(rates) {
		spread := SpreadOf(byRate[rate])
		if math.IsInf(spread.Median, 1) {
			break
		}
		latencies = append(latencies, spread)
	}
	return rates[:len(latencies)], latencies
}

const curveTitle = "End-to-end p99 against offered messages per second"

// curveChart draws a line through the medians of each curve, and a bar over the range of its rounds.
func curveChart(curves []Curve) *chart {
	var offered, measured []float64
	for _, curve := range curves {
		for _, p := range curve.Points {
			offered = append(offered, p.Rate)
			if !p.Overloaded {
				measured = append(measured, float64(p.P99))
			}
		}
	}
	c := newChart(curveTitle, rateAxis(offered), latencyAxis(measured))
	for i, curve := range curves {
		rates, latencies := curve.sustained()
		var medians []point
		for n, l := range latencies {
			c.line("range "+seriesClass(i), []point{{rates[n], l.Min, true}, {rates[n], l.Max, true}})
			medians = append(medians, point{rates[n], l.Median, true})
		}
		c.line("line "+seriesClass(i), medians)
		c.dots("dot "+seriesClass(i), medians, func(p point) string { return fmt.Sprintf("%s at %s msg/s", latencyText(p.y), rateText(p.x)) })
	}
	return c
}

// CurvesSVG draws up to four curves as an image that needs no other file.
func CurvesSVG(curves []Curve) []byte {
	const headHeight = 40
	svg := fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 %d %d %d"><style>%s</style>`,
		-headHeight, chartWidth, chartHeight+headHeight, pageStyle)
	svg = fmt.Appendf(svg, `<rect y="%d" width="100%%" height="100%%" style="fill:var(--bg)"/><text x="%d" y="-22">%s</text>`, -headHeight, marginLeft, curveTitle)
	for i, curve := range curves {
		x := marginLeft + i*(chartWidth-marginLeft)/len(curves)
		svg = fmt.Appendf(svg, `<text x="%d" style="fill:var(--%s)">● %s</text>`, x, seriesClass(i), html.EscapeString(curve.Name))
	}
	return fmt.Appendf(svg, "%s</svg>\n", curveChart(curves).body.String())
}

// rateAxis is logarithmic if the lowest rates would otherwise be crowded together.
func rateAxis(rates []float64) axis {
	all := SpreadOf(rates)
	if all.factor() > 20 {
		return horizontal(all.Min*.9, all.Max*1.1, true, rateText)
	}
	return horizontal(0, all.Max*1.05, false, rateText)
}

// latencyAxis spans latencies in µs, with enough room for two labels.
func latencyAxis(values []float64) axis {
	all := SpreadOf(values)
	return vertical(max(1, all.Min/2.5), all.Max*2, true, microsTick)
}

func seriesClass(i int) string      { return fmt.Sprint("s", i) }
func rateText(rate float64) string  { return count(int64(rate + .5)) }
func latencyText(us float64) string { return micros(int64(us + .5)) }
