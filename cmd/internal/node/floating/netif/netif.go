package netif

import (
	"errors"
	"io"

	"github.com/raftmq/raftmq/cmd/internal/node/floating"
)

// ErrUnsupported is returned on systems other than Linux.
var ErrUnsupported = errors.New("floating addresses need Linux; use a load balancer instead")

// CapabilityAdvice says how a broker gets the capabilities.
const CapabilityAdvice = "with the package, copy /usr/share/doc/raftmq/examples/floating.conf into /etc/systemd/system/raftmq-broker.service.d/ " +
	"and run systemctl daemon-reload; in a container, use --network host --user 0 --cap-add NET_ADMIN"

// Link is an open network interface.
type Link interface {
	floating.Link
	io.Closer
}
