package main

import (
	"bytes"
	"fmt"
	"math"
	"slices"
)

// The edges of the plot, whose axes are logarithmic.
const (
	plotLeft, plotRight = 70, 690
	plotTop, plotBottom = 45, 325
	latencyMillisMin    = 0.1
)

func plotX(rate int) float64 {
	low, high := float64(slices.Min(offeredRates)), float64(slices.Max(offeredRates))
	return plotLeft + (plotRight-plotLeft)*math.Log(float64(rate)/low)/math.Log(high/low)
}

func plotY(millis float64) float64 {
	millis = min(max(millis, latencyMillisMin), latencyMillisMax)
	return plotBottom - (plotBottom-plotTop)*math.Log(millis/latencyMillisMin)/math.Log(latencyMillisMax/latencyMillisMin)
}

// curveFigures count an overloaded round as infinitely slow, so that it cannot improve a median.
func curveFigures() (figures []figure) {
	for _, rate := range offeredRates {
		figures = append(figures, figure{section: curveSection, level: rate, value: func(x sample) float64 {
			if x.Overloaded {
				return math.Inf(1)
			}
			return x.P99
		}})
	}
	return figures
}

// chart draws p99 end-to-end latency against offered load: a line through the medians, and a bar over each range.
func (r *results) chart() []byte {
	var svg bytes.Buffer
	add := func(format string, args ...any) { fmt.Fprintf(&svg, format+"\n", args...) }
	add(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 730 380" font-family="sans-serif" font-size="12" text-anchor="middle">`)
	add(`<rect width="730" height="380" fill="white"/>`)
	add(`<text x="380" y="368">Offered load, messages per second</text>`)
	add(`<text transform="translate(20 185) rotate(-90)">p99 end-to-end latency, ms</text>`)
	for _, rate := range offeredRates {
		add(`<path d="M%.1f %dV%d" stroke="#ddd"/>`, plotX(rate), plotTop, plotBottom)
		add(`<text x="%.1f" y="%d">%s</text>`, plotX(rate), plotBottom+18, thousands(rate))
	}
	for millis := latencyMillisMin; millis <= latencyMillisMax; millis *= 10 {
		add(`<path d="M%d %.1fH%d" stroke="#ddd"/>`, plotLeft, plotY(millis), plotRight)
		add(`<text x="%d" y="%.1f" text-anchor="end">%g</text>`, plotLeft-8, plotY(millis)+4, millis)
	}
	colors := []string{"#0072b2", "#d55e00", "#007a5a"}
	for i, system := range []string{raftmq, rocketMQSingle, rocketMQDLedger} {
		add(`<text x="%d" y="25" fill="%s">● %s (%s rounds)</text>`, 150+215*i, colors[i], system, r.rounds(system, curveFigures()...))
		points := ""
		for _, f := range curveFigures() {
			values := r.values(system, f)
			if len(values) == 0 || math.IsInf(median(values), 1) {
				break
			}
			x, y := plotX(f.level), plotY(median(values))
			points += fmt.Sprintf("%.1f,%.1f ", x, y)
			add(`<path d="M%.1f %.1fV%.1f" stroke="%s" stroke-width="4" opacity=".3"/>`, x, plotY(slices.Min(values)), plotY(slices.Max(values)), colors[i])
			add(`<circle cx="%.1f" cy="%.1f" r="4" fill="%s"/>`, x, y, colors[i])
		}
		add(`<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/>`, points, colors[i])
	}
	add(`</svg>`)
	return svg.Bytes()
}
