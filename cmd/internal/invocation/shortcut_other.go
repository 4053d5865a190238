//go:build !linux

package invocation

import (
	"errors"
	"net"
)

func listenAbstract(string) (net.Listener, error) { return nil, errors.ErrUnsupported }

func isTrusted(net.Conn, string) bool { return false }
