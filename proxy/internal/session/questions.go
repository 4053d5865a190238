package session

import (
	"encoding/json"
	"strconv"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// What brokers ask of a client, for operators: 307 GET_CONSUMER_RUNNING_INFO, 309 CONSUME_MESSAGE_DIRECTLY; and 39
// CHECK_TRANSACTION_STATE.
//
// Source: GrpcClientChannel, LocalGrpcClient.

// questionTime is the timeout of a request to a client; a broker waits a little longer. Every question ends then, which
// also bounds how many are pending.
const questionTime = 8 * time.Second

// questions are the commands that a client has not answered yet, by nonce.
type questions struct {
	mu      sync.Mutex
	last    uint64
	pending map[string]func(*pb.TelemetryCommand)
}

// ask returns the nonce of a new question. done is called with the answer, or with nil after questionTime.
func (q *questions) ask(done func(*pb.TelemetryCommand)) string {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.pending == nil {
		q.pending = map[string]func(*pb.TelemetryCommand){}
	}
	q.last++
	nonce := strconv.FormatUint(q.last, 10)
	q.pending[nonce] = done
	time.AfterFunc(questionTime, func() { q.answer(nonce, nil) })
	return nonce
}

func (q *questions) answer(nonce string, c *pb.TelemetryCommand) {
	q.mu.Lock()
	done := q.pending[nonce]
	delete(q.pending, nonce)
	q.mu.Unlock()
	if done != nil {
		done(c)
	}
}

// handleResponse passes a client's response to the pending request with its nonce. Unsolicited responses are dropped.
func (t *telemetryRelay) handleResponse(c *pb.TelemetryCommand) {
	switch {
	case c.GetThreadStackTrace() != nil:
		t.questions.answer(c.GetThreadStackTrace().GetNonce(), c)
	case c.GetVerifyMessageResult() != nil:
		t.questions.answer(c.GetVerifyMessageResult().GetNonce(), c)
	case c.GetVerifyMessageCommand() != nil: // how Node.js says that it cannot
		t.questions.answer(c.GetVerifyMessageCommand().GetNonce(), c)
	}
}

// serve handles the requests that brokers send to the client.
func (t *telemetryRelay) serve(r *remoting.Request) {
	switch r.Code {
	case protocol.CodeCheckTransactionState:
		t.checkTransaction(r)
	case protocol.CodeNotifyConsumerIDsChanged:
		r.Discard() // consumers share messages, not queues
	case protocol.CodeGetConsumerRunningInfo:
		t.runningInfo(r)
	case protocol.CodeConsumeMessageDirectly:
		t.consumeDirectly(r)
	default:
		r.ReplyCode(protocol.RequestCodeNotSupported, protocol.RemarkNotSupported(r.Code))
	}
}

// runningInfo says what the client is doing, as far as it can tell.
func (t *telemetryRelay) runningInfo(r *remoting.Request) {
	var h protocol.ConsumerRunningInfoHeader
	if err := h.Decode(r.Ext); err != nil {
		r.ReplyCode(protocol.SystemError, err.Error())
		return
	}

	properties := t.session.Registration.properties()
	if held := t.session.Consumer.Held(); held > 0 || t.session.ClientType() == pb.ClientType_PUSH_CONSUMER {
		properties[protocol.PropertyHeld] = strconv.Itoa(held)
	}
	info := map[string]any{
		"properties": properties, "subscriptionSet": t.session.Registration.Subscriptions(),
		"mqTable": struct{}{}, "mqPopTable": struct{}{}, "statusTable": struct{}{}, "userConsumerInfo": struct{}{},
	}

	reply := func(c *pb.TelemetryCommand) {
		if trace := c.GetThreadStackTrace(); trace != nil {
			info["jstack"] = trace.GetThreadStackTrace()
		}
		replyJSON(r, info)
	}
	if !h.JstackEnable {
		reply(nil)
		return
	}
	nonce := t.questions.ask(reply)
	if !t.send("", &pb.TelemetryCommand{Command: &pb.TelemetryCommand_PrintThreadStackTraceCommand{
		PrintThreadStackTraceCommand: &pb.PrintThreadStackTraceCommand{Nonce: nonce}}}) {
		t.questions.answer(nonce, nil)
	}
}

// properties returns the properties that the tools of RocketMQ read. The tools fail without a start time, and hand
// messages only to consumers of the passive type.
func (g *registration) properties() map[string]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := map[string]string{"PROP_CLIENT_VERSION": g.session.Version, "PROP_CONSUMER_START_TIMESTAMP": strconv.FormatInt(g.session.came.UnixMilli(), 10)}
	if g.presence.consumer != nil {
		all["PROP_CONSUME_TYPE"] = g.presence.consumer.ConsumeType
	}
	return all
}

func (g *registration) Subscriptions() []protocol.SubscriptionData {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.presence.consumer == nil {
		return []protocol.SubscriptionData{}
	}
	return append([]protocol.SubscriptionData{}, g.presence.consumer.SubscriptionDataSet...)
}

func replyJSON(r *remoting.Request, body any) {
	text, err := json.Marshal(body)
	if err != nil {
		r.ReplyCode(protocol.SystemError, err.Error())
		return
	}
	r.Reply(&remoting.Command{Body: text})
}

// consumed is the result of a request to consume one message directly. Source: ConsumeMessageDirectlyResult.
type consumed struct {
	AutoCommit bool   `json:"autoCommit"`
	Order      bool   `json:"order"`
	Result     string `json:"consumeResult"`
	Remark     string `json:"remark"`
	SpentTime  int64  `json:"spentTimeMills"`
}

// consumeDirectly has the client consume one message, and answers with the result.
func (t *telemetryRelay) consumeDirectly(r *remoting.Request) {
	m, _, err := message.DecodeStored(r.Body)
	if err != nil {
		r.ReplyCode(protocol.SystemError, "the message does not decode: "+err.Error())
		return
	}
	began := time.Now()
	broker, _ := r.Ext.Get("brokerName")
	nonce := t.questions.ask(func(c *pb.TelemetryCommand) {
		if c == nil {
			r.ReplyCode(protocol.ConsumeMsgTimeout, "the client did not answer: not every client of RocketMQ 5 can consume a message on demand")
			return
		}
		result := consumed{
			AutoCommit: true,
			Result:     "CR_SUCCESS",
			Remark:     c.GetStatus().GetMessage(),
			SpentTime:  time.Since(began).Milliseconds(),
		}
		if code := c.GetStatus().GetCode(); code != pb.Code_OK {
			result.Result, result.Remark = "CR_LATER", code.String()+" "+result.Remark
		}
		replyJSON(r, result)
	})
	if !t.send(broker, &pb.TelemetryCommand{Command: &pb.TelemetryCommand_VerifyMessageCommand{
		VerifyMessageCommand: &pb.VerifyMessageCommand{Nonce: nonce, Message: convert.Delivery(&m)}}}) {
		t.questions.answer(nonce, nil)
	}
}
