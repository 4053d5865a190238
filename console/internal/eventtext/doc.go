// Package eventtext presents the events of a broker group: their English texts (describe.go, changes.go), the filter
// by kind (kinds.go), and which of them belong to one action of an administrator.
//
// # What it is not
//
// It records nothing and has no state. The Chinese texts are in console/web/src/words.
package eventtext
