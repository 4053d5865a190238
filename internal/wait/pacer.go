package wait

import (
	"io"
	"time"
)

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
	began time.Time // the start of the slice
}

// Step is called for each item, and sleeps if the slice is over. The caller must hold no lock that a message needs.
func (p *Pacer) Step() {
	if p.steps++; p.steps == 1 || p.steps%paceSteps == 0 {
		p.Pause()
	}
}

// Pause is Step for items that take longer than a look at the clock.
func (p *Pacer) Pause() {
	switch {
	case p.began.IsZero():
		p.began = time.Now()
	case time.Since(p.began) >= paceSlice:
		time.Sleep(paceSlice)
		p.began = time.Now()
	}
}

// PacedWriter paces the goroutine that writes to w, as a Pacer does.
func PacedWriter(w io.Writer) io.Writer { return &pacedWriter{w: w} }

type pacedWriter struct {
	w    io.Writer
	pace Pacer
}

func (p *pacedWriter) Write(b []byte) (int, error) {
	p.pace.Pause()
	return p.w.Write(b)
}
