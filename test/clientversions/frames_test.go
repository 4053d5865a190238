package clientversions

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"regexp"
	"slices"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
)

// dialect is how a client that cannot be fetched differs from the Java client.
type dialect struct {
	language string
	version  int
	master   *regexp.Regexp // finds the addresses in a route that it takes for those of masters

	batchCode     int
	batchSizeDiff int // what it adds to the size of a batched message
	fields        func(isBatch bool) map[string]any
}

var (
	// lua is lua-resty-rocketmq, the client of APISIX. It looks for the number 0 among the keys, and writes JSON types.
	lua = dialect{
		language:  "other",
		version:   373,
		master:    regexp.MustCompile(`[{,]0:"([^"]+)"`),
		batchCode: 310,
		fields: func(isBatch bool) map[string]any {
			return map[string]any{"d": 4, "e": 0, "g": time.Now().UnixMilli(), "i": "WAIT\x01true\x02", "k": false, "l": 0, "m": isBatch}
		},
	}
	// erlang is rocketmq-client-erl, the client of EMQX. It reads either kind of key, and gives messages no id.
	erlang = dialect{
		language:      "ERLANG",
		version:       401,
		master:        regexp.MustCompile(`[{,]"?0"?:"([^"]+)"`),
		batchCode:     320,
		batchSizeDiff: -4,
		fields: func(isBatch bool) map[string]any {
			return map[string]any{"d": 8, "e": "0", "g": fmt.Sprint(time.Now().UnixMilli()), "i": "", "k": "false", "m": fmt.Sprint(isBatch)}
		},
	}
)

// framesProducer sends to the masters of a topic in turn. Like the clients, it does not repeat a send.
type framesProducer struct {
	*dialect
	nameServer string
	topic      string
	count      int
}

func (p *framesProducer) send(bodies []string) error {
	route, err := p.call(p.nameServer, 105, map[string]any{"topic": p.topic}, nil)
	if err != nil {
		return err
	}
	masters := p.master.FindAllSubmatch(route, -1)
	if len(masters) == 0 {
		return fmt.Errorf("no master in the route %s", route)
	}
	p.count++
	master := string(masters[p.count%len(masters)][1])

	code, body := 310, []byte(bodies[0])
	if len(bodies) > 1 {
		code, body = p.batchCode, p.encodeBatch(bodies)
	}
	fields := map[string]any{"a": p.topic, "b": p.topic, "c": "TBW102", "f": 0, "h": 0, "j": 0}
	maps.Copy(fields, p.fields(len(bodies) > 1))
	_, err = p.call(master, code, fields, body)
	return err
}

func (d *dialect) encodeBatch(bodies []string) (batch []byte) {
	for _, body := range bodies {
		part := message.AppendBatchPart(nil, message.BatchPart{Body: []byte(body)})
		binary.BigEndian.PutUint32(part, uint32(len(part)+d.batchSizeDiff))
		batch = append(batch, part...)
	}
	return batch
}

// call signs a request, sends it on a new connection, and returns the body of a successful response.
func (d *dialect) call(address string, code int, fields map[string]any, body []byte) ([]byte, error) {
	fields["AccessKey"] = user
	signature := hmac.New(sha1.New, []byte(password))
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		fmt.Fprint(signature, fields[key])
	}
	signature.Write(body)
	fields["Signature"] = base64.StdEncoding.EncodeToString(signature.Sum(nil))

	header, err := json.Marshal(map[string]any{"code": code, "language": d.language, "version": d.version, "opaque": 1, "flag": 0, "extFields": fields})
	if err != nil {
		return nil, err
	}
	frame := binary.BigEndian.AppendUint32(nil, uint32(4+len(header)+len(body)))
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(header)))
	resp, err := exchange(address, slices.Concat(frame, header, body))
	if err == nil && resp.Code != 0 {
		err = fmt.Errorf("code %d: %s", resp.Code, resp.Remark)
	}
	return resp.Body, err
}

func exchange(address string, request []byte) (resp remoting.Command, err error) {
	const timeout = 10 * time.Second
	conn, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return resp, err
	}
	defer conn.Close()
	_, err = conn.Write(request)
	if err := errors.Join(err, conn.SetDeadline(time.Now().Add(timeout))); err != nil {
		return resp, err
	}

	frame := make([]byte, 4)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return resp, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	if _, err := io.ReadFull(conn, frame[4:]); err != nil {
		return resp, err
	}
	resp, _, err = remoting.DecodeFrame(frame, remoting.Limits{})
	return resp, err
}
