// Package connlimit limits the open connections of the admin port, without hiding from net/http which of them use TLS.
//
// [Listen] (listener.go) wraps a listener.
package connlimit
