package bench

import (
	"fmt"
	"html"
	"maps"
	"slices"
	"time"
)

// Timeline is one chart of TimelinesSVG.
type Timeline struct {
	Title string
	// Waits has a line for each name, with a value for each of the equal parts of the run. Zero means no value.
	Waits map[string][]time.Duration
}

// Period is a part of a run that TimelinesSVG marks.
type Period struct {
	Name     string
	From, To time.Duration
}

// TimelinesSVG draws waits during a run of some length, in charts with the same axes, one below the other. It shades
// the periods, and gives those of one name the same letter.
func TimelinesSVG(length time.Duration, timelines []Timeline, periods []Period) []byte {
	const headHeight, legendHeight, legendColumns = 48, 16, 6

	var names []string
	for _, p := range periods {
		names = append(names, p.Name)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	top := legendHeight * (len(names)/legendColumns + 2)
	svg := fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d"><style>%s</style>`,
		chartWidth, top+len(timelines)*(headHeight+chartHeight), pageStyle)
	svg = append(svg, `<rect width="100%" height="100%" style="fill:var(--bg)"/>`...)
	column := func(i int) int { return marginLeft + i%legendColumns*(chartWidth-marginLeft)/legendColumns }
	for i, name := range names {
		svg = fmt.Appendf(svg, `<text x="%d" y="%d">%c: %s</text>`, column(i), legendHeight*(1+i/legendColumns), 'A'+i, html.EscapeString(name))
	}

	x := horizontal(0, length.Minutes(), false, func(v float64) string { return place(v) + " min" })
	x.end -= marginRight // room for the last label
	y := vertical(0, longestWait(timelines).Seconds(), false, func(v float64) string { return place(v) + " s" })
	for row, timeline := range timelines {
		c := newChart(timeline.Title, x, y)
		c.add(`<text x="%d" y="-30" style="fill:var(--fg);font-weight:600">%s</text>`, marginLeft, html.EscapeString(timeline.Title))
		for i, p := range periods { // the letters alternate between two rows, so that close ones stay readable
			c.shade("warmup", p.From.Minutes(), p.To.Minutes())
			c.add(`<text x="%s" y="%d" style="font-size:8px">%c</text>`, place(x.at(p.From.Minutes())), marginTop-3-i%2*9, 'A'+slices.Index(names, p.Name))
		}
		for i, name := range slices.Sorted(maps.Keys(timeline.Waits)) {
			c.add(`<text x="%d" y="-14" style="fill:var(--%s)">● %s</text>`, column(i), seriesClass(i), html.EscapeString(name))
			c.line("line "+seriesClass(i), waitPoints(length, timeline.Waits[name]))
		}
		svg = fmt.Appendf(svg, "\n"+`<g transform="translate(0 %d)">%s</g>`, top+headHeight+row*(headHeight+chartHeight), c.body.String())
	}
	return append(svg, "</svg>\n"...)
}

func longestWait(timelines []Timeline) (longest time.Duration) {
	for _, timeline := range timelines {
		for _, waits := range timeline.Waits {
			for _, wait := range waits {
				longest = max(longest, wait)
			}
		}
	}
	return longest
}

// waitPoints spreads waits over the length of a run, in minutes and seconds.
func waitPoints(length time.Duration, waits []time.Duration) (points []point) {
	for i, wait := range waits {
		if wait > 0 {
			points = append(points, point{length.Minutes() * (float64(i) + .5) / float64(len(waits)), wait.Seconds(), true})
		}
	}
	return points
}
