package main

import (
	"fmt"

	"github.com/raftmq/raftmq/bench"
)

// chart draws p99 end-to-end latency against offered load.
func (r *results) chart() []byte {
	var curves []bench.Curve
	for _, system := range []string{raftmq, rocketMQSync, rocketMQSingle} {
		var figures []figure
		var points []bench.LoadPoint
		for _, rate := range offeredRates {
			f := figure{section: curveSection, level: int(rate)}
			figures = append(figures, f)
			for _, x := range r.matching(system, f) {
				points = append(points, bench.LoadPoint{Rate: rate, P99: int64(x.P99 * 1000), Overloaded: x.Overloaded})
			}
		}
		curves = append(curves, bench.Curve{Name: fmt.Sprintf("%s (%s rounds)", system, r.rounds(system, figures...)), Points: points})
	}
	return bench.CurvesSVG(curves)
}
