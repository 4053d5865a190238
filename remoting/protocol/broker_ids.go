package protocol

import "regexp"

var (
	// brokerAddrsObject matches the addresses of one broker group in a compact body. It cannot match inside a string,
	// where quotes are escaped.
	brokerAddrsObject = regexp.MustCompile(`[{,]"brokerAddrs":\{[^}]*\}`)
	quotedBrokerID    = regexp.MustCompile(`"(-?\d+)":`)
)

// WithBareBrokerIDs returns a copy of an encoded TopicRouteData or ClusterInfo in which the keys of brokerAddrs have no
// quotes. That is not JSON, but it is what RocketMQ sends to clients before 4.9.4, and a few of them read nothing else.
// See remoting.Command.NeedsBareBrokerIDs.
func WithBareBrokerIDs(body []byte) []byte {
	return brokerAddrsObject.ReplaceAllFunc(body, func(object []byte) []byte {
		return quotedBrokerID.ReplaceAll(object, []byte("$1:"))
	})
}
