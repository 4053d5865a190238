package brokers

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// RequestTimeout is the time limit of a request that has no deadline.
	RequestTimeout = 3 * time.Second
	// AnswerTime is the time that is left for an answer to reach the client, but at most a tenth of the timeout of its
	// request.
	AnswerTime = 300 * time.Millisecond
)

// Command returns a request to a broker.
func Command(code int32, header protocol.Header, body []byte) *remoting.Command {
	return &remoting.Command{Code: code, Ext: header.AppendFields(make(protocol.Fields, 0, FieldsUsual)), Body: body}
}

// NoHeader is the header of a request that has none.
type NoHeader struct{}

func (NoHeader) AppendFields(dst protocol.Fields) protocol.Fields { return dst }

// WithFields returns a copy of req with more header fields.
func WithFields(req *remoting.Command, more ...protocol.Field) *remoting.Command {
	copied := *req
	copied.Ext = slices.Concat(req.Ext, more)
	return &copied
}

// ping is a request that every authenticated user may send, and that every member answers, also without a leader or a
// disk.
var ping = Command(protocol.CodeCheckClientConfig, NoHeader{},
	protocol.CheckClientRequest{SubscriptionData: protocol.SubscriptionData{ExpressionType: "TAG", SubString: "*"}}.Encode())

// Header returns the first value of a header of the gRPC request in ctx, or "".
func Header(ctx context.Context, name string) string {
	if values := metadata.ValueFromIncomingContext(ctx, name); len(values) > 0 {
		return values[0]
	}
	return ""
}

// ShareOf returns the context for the next of several steps, of which left remain. Each step but the last gets half of
// the remaining time.
func ShareOf(ctx context.Context, left int) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if left == 1 || !ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}
