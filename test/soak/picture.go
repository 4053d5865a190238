package soak

import (
	"bytes"
	"fmt"
	"slices"
	"time"
)

const (
	// pictureColumns is the number of values in each line of the picture, however long the run is.
	pictureColumns = 300

	plotWidth     = 3 * pictureColumns
	plotHeight    = 150
	margin        = 60 // around the plots
	chartHeight   = plotHeight + 90
	legendColumns = 6
)

// colors has one color for each of kinds.
var colors = []string{"#0072b2", "#d55e00", "#009e73", "#cc79a7"}

// drawing is an SVG file with one chart for each client. All charts have the same axes.
type drawing struct {
	bytes.Buffer
	length, longestWait time.Duration
	steps               []period
	stepNames           []string // a step's letter is its index here
}

// picture draws the longest wait of the messages that were sent at each time, and marks the steps.
func (j *journal) picture(steps []period) []byte {
	j.mu.Lock()
	defer j.mu.Unlock()
	d := &drawing{length: j.now() + 1, longestWait: longWait, steps: steps}

	waits := map[stream][]time.Duration{}
	for _, s := range j.streams {
		waits[s] = make([]time.Duration, pictureColumns)
		for _, e := range j.entries[s] {
			column := e.sent * pictureColumns / d.length
			waits[s][column] = max(waits[s][column], e.wait())
			d.longestWait = max(d.longestWait, e.wait())
		}
	}

	d.begin(len(j.streams) / len(kinds))
	for row, ofClient := range slices.Collect(slices.Chunk(j.streams, len(kinds))) {
		d.add(`<g transform="translate(%d %d)">`, margin, 2*margin+row*chartHeight)
		d.add(`<text y="-46" font-weight="600">%s: longest time from send to delivery, including retries</text>`, ofClient[0].client)
		d.markSteps()
		d.drawAxes()
		for i, s := range ofClient {
			d.drawLine(i, waits[s])
		}
		d.add(`</g>`)
	}
	d.add(`</svg>`)
	return d.Bytes()
}

func (d *drawing) add(format string, args ...any) { fmt.Fprintf(d, format+"\n", args...) }

func (d *drawing) x(at time.Duration) int { return int(at * plotWidth / d.length) }

func (d *drawing) y(wait time.Duration) int { return plotHeight - int(wait*plotHeight/d.longestWait) }

// begin opens the file, and explains the letters of the steps.
func (d *drawing) begin(charts int) {
	for _, step := range d.steps {
		d.stepNames = append(d.stepNames, step.name)
	}
	slices.Sort(d.stepNames)
	d.stepNames = slices.Compact(d.stepNames)

	d.add(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`,
		plotWidth+2*margin, margin+charts*chartHeight)
	d.add(`<rect width="100%%" height="100%%" fill="white"/>`)
	for i, name := range d.stepNames {
		x := margin + i%legendColumns*plotWidth/legendColumns
		y := 20 * (1 + i/legendColumns)
		d.add(`<text x="%d" y="%d">%c: %s</text>`, x, y, 'A'+i, name)
	}
}

// markSteps shades the steps. Their letters alternate between two rows, so that close ones stay readable.
func (d *drawing) markSteps() {
	for i, step := range d.steps {
		x := d.x(step.from)
		d.add(`<rect x="%d" width="%d" height="%d" fill="#e4e4e4"/>`, x, max(1, d.x(step.to)-x), plotHeight)
		d.add(`<text x="%d" y="%d" font-size="9">%c</text>`, x, -3-i%2*10, 'A'+slices.Index(d.stepNames, step.name))
	}
}

func (d *drawing) drawAxes() {
	for wait := time.Duration(0); wait <= d.longestWait; wait += 30 * time.Second {
		d.add(`<path d="M0 %dh%d" stroke="#ccc"/>`, d.y(wait), plotWidth)
		d.add(`<text x="-6" y="%d" text-anchor="end">%.0f s</text>`, d.y(wait)+4, wait.Seconds())
	}

	interval := max(time.Minute, (d.length / 12).Round(time.Minute))
	for at := time.Duration(0); at <= d.length; at += interval {
		d.add(`<text x="%d" y="%d" text-anchor="middle">%.0f min</text>`, d.x(at), plotHeight+18, at.Minutes())
	}
}

// drawLine draws the waits of the kind with an index. Zero means that no message was sent.
func (d *drawing) drawLine(kind int, waits []time.Duration) {
	var points []byte
	for column, wait := range waits {
		if wait > 0 {
			points = fmt.Appendf(points, "%d,%d ", column*plotWidth/pictureColumns, d.y(wait))
		}
	}
	d.add(`<text x="%d" y="-28" fill="%s">● %s</text>`, kind*plotWidth/legendColumns, colors[kind], kinds[kind].name)
	d.add(`<polyline points="%s" fill="none" stroke="%s"/>`, points, colors[kind])
}
