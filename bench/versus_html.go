package bench

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
)

//go:embed versus.html
var versusText string

// versusFigure is a chart with the sentence that says how to read it.
type versusFigure struct {
	Title, Caption string
	SVG            template.HTML
}

// WriteHTML writes the comparison as one page that needs no other file.
func (v *Versus) WriteHTML(w io.Writer) error {
	t, err := template.New("versus").Funcs(template.FuncMap{
		"count":       count,
		"size":        sizeText,
		"commandLine": commandLine,
		"pairs":       sortedPairs,
		"figures":     v.figures,
		"style":       styleSheet,
	}).Parse(versusText)
	if err != nil {
		return err
	}
	return t.Execute(w, v)
}

// figures returns the charts for which both sides have data.
func (v *Versus) figures() (all []versusFigure) {
	add := func(c *chart, caption string) {
		if c != nil {
			all = append(all, versusFigure{c.title, caption, c.svg()})
		}
	}
	a := v.Sides[0]
	b := v.Sides[1]
	live := rateText(v.LiveRate) + " msg/s"
	add(v.barChart("Capacity, messages per second", (*Side).capacities, rateText),
		fmt.Sprintf("The highest rate at which no send fails, the consumers keep up, and delivery meets %v. Higher is better.", v.Settings.SLO))
	if len(a.Curve) > 0 && len(b.Curve) > 0 {
		add(curveChart([]Curve{{Points: a.Curve}, {Points: b.Curve}}),
			"Medians, with a bar over the range of the rounds. A line ends at the last rate that its cluster sustained. Lower is better.")
		add(v.timeChart("End-to-end p99 over time, at "+live), "The rounds follow one another, and every other one is shaded. Lower and flatter is better.")
	}
	add(v.barChart("Backlog drain, messages per second", (*Side).drainRates, rateText),
		fmt.Sprintf("A consumer reads %s stored messages beside live traffic of %s. Higher is better.", count(v.Settings.Backlog), live))
	add(v.barChart("End-to-end p99 of the live traffic during the drain", (*Side).drainLatencies, microsTick),
		"What a consumer that catches up costs the others. Lower is better.")
	add(v.warmUpChart(), "Messages per second with a fixed number in flight, before the first round. A line that still rises shows a cold cluster.")
	return all
}

// barChart has a pair of bars for each round. It is nil if a side has no values.
func (v *Versus) barChart(title string, of func(*Side) []float64, text func(float64) string) *chart {
	const width = 0.3 // the width of a bar, in rounds
	a, b := of(v.Sides[0]), of(v.Sides[1])
	if len(a) == 0 || len(b) == 0 {
		return nil
	}
	rounds := horizontal(0.5, float64(max(len(a), len(b)))+0.5, false, func(x float64) string {
		if x = round(x, 3); x != round(x, 0) {
			return ""
		}
		return fmt.Sprint("round ", x)
	})
	c := newChart(title, rounds, vertical(0, slices.Max(slices.Concat(a, b))*1.1, false, text))
	for i, values := range [][]float64{a, b} {
		var bars [][4]float64
		for n, value := range values {
			left := float64(n+1) + float64(i-1)*width
			bars = append(bars, [4]float64{left, left + width, 0, value})
		}
		c.cells("dot "+seriesClass(i), bars)
	}
	return c
}

func (v *Versus) timeChart(title string) *chart {
	length, rounds := steadyTrials*v.Settings.Trial.Seconds(), max(len(v.Sides[0].Steady), len(v.Sides[1].Steady))
	var lines [2][]point
	var latencies []float64
	for i, side := range v.Sides {
		for n, run := range side.Steady {
			for _, p := range run.measuredSteps(run.delivered()) {
				if p.Messages > 0 {
					at := float64(n)*length + p.At - p.Seconds/2 - run.Settings.Warmup.Seconds()
					lines[i], latencies = append(lines[i], point{at, float64(p.P99), true}), append(latencies, float64(p.P99))
				}
			}
			lines[i] = append(lines[i], point{}) // a gap between the rounds
		}
	}
	c := newChart(title, secondsAxis(float64(rounds)*length), latencyAxis(latencies))
	for n := 1; n < rounds; n += 2 {
		c.shade("warmup", float64(n)*length, float64(n+1)*length)
	}
	for i, line := range lines {
		c.line("line "+seriesClass(i), line)
	}
	return c
}

func (v *Versus) warmUpChart() *chart {
	a := v.Sides[0].WarmUpRates
	b := v.Sides[1].WarmUpRates
	length := warmUpTrials * v.Settings.Trial.Seconds()
	c := newChart("Warm-up", secondsAxis(float64(max(len(a), len(b)))*length), vertical(0, SpreadOf(slices.Concat(a, b)).Max*1.1, false, rateText))
	for i, rates := range [][]float64{a, b} {
		var line []point
		for n, rate := range rates {
			line = append(line, point{(float64(n) + 0.5) * length, rate, true})
		}
		c.line("line "+seriesClass(i), line)
		c.dots("dot "+seriesClass(i), line, func(p point) string { return rateText(p.y) + " msg/s" })
	}
	return c
}

func secondsAxis(end float64) axis {
	return horizontal(0, end, false, func(x float64) string { return fmt.Sprintf("%gs", round(x, 2)) })
}
