package proxy

import (
	"sync/atomic"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/raftmq/raftmq/proxy/internal/convert"
)

// unanswered counts the bytes of the sends that have come and have no answer yet, over all clients.
type unanswered struct {
	most  int64
	bytes atomic.Int64
}

// enter counts a send until leave is called, or refuses it with the code after which clients pause. One alone may have
// any size.
func (u *unanswered) enter(req *pb.SendMessageRequest) (leave func(), err error) {
	size := int64(proto.Size(req))
	leave = func() { u.bytes.Add(-size) }
	if all := u.bytes.Add(size); all > u.most && all > size {
		leave()
		return nil, convert.Refuse(pb.Code_TOO_MANY_REQUESTS, "%d bytes of messages wait to be stored, at most %d are possible", all-size, u.most)
	}
	return leave, nil
}
