package broker

import "math"

// turnOf returns, from 0 to below 1, when in each interval a member does what the disk feels. It follows from the names of node and group, so that members whose names
// differ by a number are far apart, as are the groups of a node: multiples of the golden ratio never gather.
func turnOf(node, group string) float64 {
	sum := 0
	for _, b := range []byte(node + group) {
		sum += int(b)
	}
	_, turn := math.Modf(float64(sum) * math.Phi)
	return turn
}
