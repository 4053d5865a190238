// Package bubble makes the race detector safe for tests in synctest bubbles. Test packages that use testing/synctest
// import it for its effect.
//
// The race detector crashes where two processors run timers of one bubble at the same time; a program of twenty lines
// with Go 1.26 does so each time. A test program with the race detector therefore gets one processor. Without the race
// detector the package does nothing.
package bubble
