package wait

import "time"

const (
	// paceSlice is how long a paced loop works, and then pauses.
	paceSlice = time.Millisecond
	// paceSteps is after how many steps a Pacer reads the clock.
	paceSteps = 32
)

// Pacer divides a long loop in the background into slices with pauses between them, which about doubles its duration.
// Go lets a goroutine run for 10 ms, and polls the network no more often while all processors are busy, even if they
// call runtime.Gosched. The zero value is ready for use by one goroutine.
type Pacer struct {
	steps int
	began time.Time // of the slice
}

// Step is called for each item, and sleeps if the slice is over. The caller must hold no lock that a message needs.
func (p *Pacer) Step() {
	switch p.steps++; {
	case p.steps == 1:
		p.began = time.Now()
	case p.steps%paceSteps == 0 && time.Since(p.began) >= paceSlice:
		time.Sleep(paceSlice)
		p.began = time.Now()
	}
}
