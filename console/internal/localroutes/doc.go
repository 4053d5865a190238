// Package localroutes stands in for a NameServer, so that the console can use package client with one local member.
//
// # What it is not
//
// It has no listener and no state, and knows no other broker group.
package localroutes
