package differences

import (
	"bufio"
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// responseTimeout is how long a request that gets no response at all holds up the test.
const responseTimeout = 15 * time.Second

// noResponse is the code of a request that timed out, or whose connection was closed.
const noResponse = -1

// response is a decoded response frame.
type response struct {
	Code      int32
	Flag      int32
	Opaque    int
	Remark    string
	ExtFields map[string]string

	keys map[string]json.RawMessage // of the header
	body []byte
}

// side is one of the two clusters. It has the topic "orders" with two messages in queue 0, the empty topic "idle", and
// the consumer group "billing", which is online and has consumed the first message.
type side struct {
	t          *testing.T
	nameServer string
	broker     string
	superUser  string // signs the requests that name no user; may be empty
	conns      map[route]*conn
	constants  map[string]string // placeholders whose value never changes
	count      int               // of requests and of new names
}

// route selects a connection. The consumer of "billing" has one to itself, so that no probe ends its membership.
type route struct {
	address    string
	isConsumer bool
}

type conn struct {
	net.Conn
	reader *bufio.Reader
}

func newSide(t *testing.T, nameServer, superUser string) *side {
	s := &side{t: t, nameServer: nameServer, superUser: superUser, conns: map[route]*conn{}, constants: map[string]string{}}
	t.Cleanup(s.disconnect)
	harness.Eventually(t, "a broker is registered at "+nameServer, s.findBroker)

	s.createTopic("orders")
	s.createTopic("idle")
	s.must(consumerHeartbeat)
	for range 2 {
		sent := s.must(send.with("e", 0).with("i", properties("UNIQ_KEY", "$key", "KEYS", "k1", "TAGS", "A")))
		if s.constants["$position"] == "" {
			s.constants["$position"] = positionOf(sent)
			s.constants["$firstKey"] = sent.ExtFields["transactionId"]
			s.constants["$firstID"] = sent.ExtFields["msgId"]
		}
	}
	harness.Eventually(t, "the messages are indexed", func() bool { return len(messagesIn(s.ask(queryByKey).body)) == 2 })
	s.must(commit)
	harness.Eventually(t, "the NameServer takes an entry", func() bool { return s.ask(putEntry).Code == protocol.Success })
	return s
}

func (s *side) disconnect() {
	for _, c := range s.conns {
		c.Close()
	}
	clear(s.conns)
}

func (s *side) findBroker() bool {
	var info protocol.ClusterInfo
	if !harness.Listens(s.nameServer) || info.Decode(s.ask(clusterInfo).body) != nil {
		return false
	}
	for name, broker := range info.BrokerAddrTable {
		s.broker = broker.BrokerAddrs[0]
		s.constants["$broker"] = name
		s.constants["$cluster"] = broker.Cluster
	}
	return s.broker != "" && harness.Listens(s.broker)
}

func (s *side) createTopic(name string) {
	s.must(createTopic.with("topic", name))
	harness.Eventually(s.t, name+" has a route", func() bool { return s.ask(topicRoute.with("topic", name)).Code == 0 })
}

// positionOf returns the physical offset of a message that was sent.
func positionOf(sent response) string {
	id := sent.ExtFields["msgId"]
	position, _ := strconv.ParseInt(id[max(len(id)-16, 0):], 16, 64) // a probe with offset 0 shows a bad id
	return fmt.Sprint(position)
}

func (s *side) must(r request) response {
	s.t.Helper()
	resp := s.ask(r)
	if resp.Code != protocol.Success {
		s.t.Fatalf("%s at %s: %d %s", r.name, s.nameServer, resp.Code, resp.Remark)
	}
	return resp
}

var placeholder = regexp.MustCompile(`\$[a-z]\w+`)

// expand replaces the placeholders of one request. values has those that it has used so far.
func (s *side) expand(text []byte, values map[string]string) []byte {
	return placeholder.ReplaceAllFunc(text, func(name []byte) []byte {
		if values[string(name)] == "" {
			s.define(string(name), values)
		}
		return []byte(values[string(name)])
	})
}

// define adds the value of a placeholder to values.
func (s *side) define(name string, values map[string]string) {
	s.count++
	unused := fmt.Sprint(name[1:], s.count)
	switch name {
	case "$now":
		values[name] = fmt.Sprint(time.Now().UnixMilli())
	case "$key":
		values[name] = fmt.Sprintf("%032X", s.count)
	case "$newTopic", "$newGroup", "$newName":
		values[name] = unused
	case "$ownTopic":
		s.createTopic(unused)
		values[name] = unused
	case "$ownGroup":
		s.must(createGroup.withBody(object{"groupName": unused}))
		values[name] = unused
	case "$halfKey", "$halfOffset", "$halfPosition":
		half := s.must(sendHalf)
		values["$halfKey"] = half.ExtFields["transactionId"]
		values["$halfOffset"] = half.ExtFields["queueOffset"]
		values["$halfPosition"] = positionOf(half)
	default:
		if values[name] = s.constants[name]; values[name] == "" {
			s.t.Fatalf("unknown placeholder %s", name)
		}
	}
}

// ask sends a request and waits for its response.
func (s *side) ask(r request) response {
	values := map[string]string{}
	body := s.expand(r.encodeBody(), values)
	s.count++
	opaque := s.count
	header := s.expand(r.encodeHeader(opaque), values)
	if user := cmp.Or(r.user, s.superUser); user != "" {
		header = signed(header, body, user)
	}

	to := route{address: s.broker, isConsumer: r.fromConsumer}
	if r.toNameServer {
		to.address = s.nameServer
	}
	if s.conns[to] == nil {
		c, err := net.DialTimeout("tcp", to.address, responseTimeout)
		harness.Must(s.t, err)
		s.conns[to] = &conn{Conn: c, reader: bufio.NewReader(c)}
	}

	resp, err := s.conns[to].exchange(header, body, opaque)
	if err != nil {
		s.conns[to].Close()
		delete(s.conns, to)
		return response{Code: noResponse, Remark: err.Error()}
	}
	return resp
}

func passwordOf(user string) string { return user + "-password" }

// signed adds the credentials of a user to a header whose fields are strings.
func signed(header, body []byte, user string) []byte {
	var decoded object
	if err := json.Unmarshal(header, &decoded); err != nil {
		panic(err)
	}
	fields := changed(decoded["extFields"].(object), "AccessKey", user)
	signature := hmac.New(sha1.New, []byte(passwordOf(user)))
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		fmt.Fprint(signature, fields[key])
	}
	signature.Write(body)
	fields["Signature"] = base64.StdEncoding.EncodeToString(signature.Sum(nil))
	return []byte(toJSON(changed(decoded, "extFields", fields)))
}

// exchange writes a frame and reads up to its response. Requests of the server are dropped.
func (c *conn) exchange(header, body []byte, opaque int) (resp response, err error) {
	frame := binary.BigEndian.AppendUint32(nil, uint32(4+len(header)+len(body)))
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(header)))
	frame = append(append(frame, header...), body...)
	if err := c.SetDeadline(time.Now().Add(responseTimeout)); err != nil {
		return resp, err
	}
	if _, err := c.Write(frame); err != nil {
		return resp, err
	}

	for err == nil && (resp.Flag&1 == 0 || resp.Opaque != opaque) {
		resp, err = c.read()
	}
	return resp, err
}

func (c *conn) read() (resp response, err error) {
	var sizes struct{ Frame, Header uint32 }
	if err := binary.Read(c.reader, binary.BigEndian, &sizes); err != nil {
		return resp, err
	}
	rest := make([]byte, sizes.Frame-4)
	if _, err := io.ReadFull(c.reader, rest); err != nil {
		return resp, err
	}
	if sizes.Header > sizes.Frame { // a binary header, which only a request of the server has
		return resp, nil
	}

	header := rest[:sizes.Header]
	resp.body = rest[sizes.Header:]
	if err := json.Unmarshal(header, &resp.keys); err != nil {
		return resp, err
	}
	return resp, json.Unmarshal(header, &resp)
}

// stored returns the messages of a send to "orders", as a consumer gets them.
func (s *side) stored(sent response) (messages []message.Message) {
	read := pull.with("queueId", sent.ExtFields["queueId"]).with("queueOffset", sent.ExtFields["queueOffset"])
	harness.Eventually(s.t, "the message can be pulled", func() bool {
		messages = messagesIn(s.ask(read).body)
		return len(messages) > 0
	})
	return messages
}

// messagesIn decodes the messages of a body. It returns none for another kind of body.
func messagesIn(body []byte) (messages []message.Message) {
	for len(body) > 0 {
		m, size, err := message.DecodeStored(body)
		if err != nil {
			break
		}
		messages = append(messages, m)
		body = body[size:]
	}
	return messages
}
