// Package race tells tests whether they run with the race detector, and lets the slow ones skip that run.
//
// The race detector makes a cluster in virtual time five to six times slower. A test that moves many messages or lets
// hours pass takes the same concurrent paths as its shorter neighbours, so it calls SkipSlow. It still runs without the
// race detector in "make ci", and with it in "make campaign FULL=1".
package race
