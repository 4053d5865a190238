package doctor

import "golang.org/x/sys/unix"

// unsynchronized is the state of a clock that nothing sets right (adjtimex(2)).
const unsynchronized = 5

// synchronized reports whether the kernel considers the clock synchronized, for example by NTP.
func synchronized() bool {
	state, err := unix.Adjtimex(&unix.Timex{})
	return err != nil || state != unsynchronized
}
