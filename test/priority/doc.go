// Package priority tests priority topics on a broker group of real members in virtual time.
//
// # What it is not
//
// Receives across broker groups are tested in package proxy, archived messages in test/tier, and the stock clients in
// test/compat.
//
// # Flow
//
// group_test.go runs the members and speaks remoting. priority_test.go has a test for each rule. history_test.go sends
// and pops while members crash and leadership moves; -histories sets the number of seeds.
package priority
