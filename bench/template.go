package bench

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// frameTemplate is the frame of a request, encoded once by package remoting, with holes for what differs between messages. Filling it costs a tenth of
// encoding it, so that the tool takes little of a machine that it shares with the brokers; the bytes are the same (TestTemplateIsTheClientsFrame).
type frameTemplate struct {
	parts [][]byte // the header's bytes between the holes; the first holds no prefix
	holes []hole   // holes[i] is between parts[i] and parts[i+1]

	key  *access.Key    // of the user who sends; nil: nobody
	text *frameTemplate // what is signed before the body
}

// hole is what is filled in. Its value stands in the encoded header until it is cut out.
type hole string

const (
	queueHole  hole = "2147480001"
	bornHole   hole = "2147480002"
	keyHole    hole = "KKKKKKKKKKKK"
	tagHole    hole = "TTTTTTTTTTTT"
	uniqueHole hole = "UUUUUUUUUUUUUUUUUUUUUUUUUUUUUUUU"
	opaqueHole hole = "2147480003"
	timerHole  hole = "2147480004"
	halfHole   hole = "2147480005"
	placeHole  hole = "2147480006"
	liteHole   hole = "LLLLLLLLLLLL"
	signHole   hole = "SSSSSSSSSSSSSSSSSSSSSSSSSSSS"
)

var holes = []hole{queueHole, bornHole, keyHole, tagHole, uniqueHole, opaqueHole, timerHole, halfHole, placeHole, liteHole, signHole}

// framePrefix is the length of the two words before a header.
const framePrefix = 8

// benchProducer is the group of producers that messages name.
const benchProducer = "raftmq-bench"

// propertiesOf are those of a message of the run.
func propertiesOf(s *Settings) (p []byte) {
	if s.PropertyBytes > 0 {
		p = message.AppendProperty(p, "filler", strings.Repeat("x", s.PropertyBytes))
	}
	if s.Keys {
		p = message.AppendProperty(p, message.PropertyKeys, string(keyHole))
	}
	if s.Tags > 0 {
		p = message.AppendProperty(p, message.PropertyTags, string(tagHole))
	}
	if s.LiteTopics > 0 {
		p = message.AppendProperty(p, message.PropertyLiteTopic, string(liteHole))
	}
	if s.Delay.Duration > 0 {
		name := message.PropertyTimerDelayMillis
		if s.Together {
			name = message.PropertyTimerDeliverMillis
		}
		p = message.AppendProperty(p, name, string(timerHole))
	}
	if s.Transaction != "" {
		p = message.AppendProperty(p, message.PropertyTransaction, "true")
		p = message.AppendProperty(p, message.PropertyProducerGroup, benchProducer)
	}
	p = message.AppendProperty(p, message.PropertyUniqueKey, string(uniqueHole))
	return message.AppendProperty(p, message.PropertyWait, "true")
}

// newTemplate encodes a send of the run to a broker.
func newTemplate(s *Settings, broker string, t *Target) (*frameTemplate, error) {
	h := protocol.SendMessageHeader{ProducerGroup: benchProducer, Topic: s.Topic, DefaultTopic: message.AutoCreateKey, DefaultTopicQueueNums: 4,
		QueueID: numberOf(queueHole), BornTimestamp: int64(numberOf(bornHole)), MaxReconsumeTimes: -1, BrokerName: broker}
	if s.compresses() {
		h.SysFlag = message.FlagCompressed | compressedZlib
	}
	if s.Transaction != "" {
		h.SysFlag |= message.FlagPrepared
	}
	if s.Batch > 1 {
		h.Batch = true
		return t.templateOf(protocol.CodeSendBatchMessage, &h)
	}
	h.Properties = string(propertiesOf(s))
	return t.templateOf(protocol.CodeSendMessageV2, &h)
}

// newEnding encodes the end of a transaction; nil if the run ends none.
func newEnding(s *Settings, t *Target) (*frameTemplate, error) {
	outcome, ends := map[string]int32{TransactionCommit: message.FlagCommit, TransactionRollback: message.FlagRollback}[s.Transaction]
	if !ends {
		return nil, nil
	}
	return t.templateOf(protocol.CodeEndTransaction, &protocol.EndTransactionHeader{Topic: s.Topic, ProducerGroup: benchProducer, HalfOffset: int64(numberOf(halfHole)),
		Position: int64(numberOf(placeHole)), Outcome: outcome, MsgID: string(uniqueHole), TransactionID: string(uniqueHole)})
}

func (t *Target) templateOf(code int32, h protocol.Header) (*frameTemplate, error) {
	fields := h.AppendFields(nil)
	if t.AccessKey != "" {
		fields = fields.Set(protocol.FieldAccessKey, t.AccessKey).Set(protocol.FieldSignature, string(signHole))
	}
	frame, err := remoting.AppendFrame(nil, &remoting.Command{Code: code, Language: protocol.Go, Version: protocol.Version, Opaque: numberOf(opaqueHole), Ext: fields})
	if err != nil {
		return nil, err
	}
	template := cut(frame[framePrefix:])
	if t.AccessKey != "" {
		key := access.NewKey(t.SecretKey)
		template.key, template.text = &key, cut(protocol.AppendSigned(nil, fields, protocol.Version))
	}
	return template, nil
}

// compressedZlib is the kind of compression in a sysFlag.
const compressedZlib = 0x300

func numberOf(h hole) int32 {
	n, _ := strconv.ParseInt(string(h), 10, 32) // a constant
	return int32(n)
}

// cut divides a header at its holes, whatever their order.
func cut(header []byte) *frameTemplate {
	t := &frameTemplate{}
	for {
		at, next := len(header), hole("")
		for _, h := range holes {
			if i := bytes.Index(header, []byte(h)); i >= 0 && i < at {
				at, next = i, h
			}
		}
		t.parts = append(t.parts, header[:at])
		if next == "" {
			return t
		}
		t.holes = append(t.holes, next)
		header = header[at+len(next):]
	}
}

// filling is what a message puts into the holes.
type filling struct {
	queue  int32
	born   int64 // ms since 1970
	number int64 // of the message: its key
	tag    int64
	lite   int64  // number of its lite topic
	unique []byte // 32 characters
	opaque int32
	timer  int64 // when a timed message is due
	half   int64 // queue offset of a half message, to end its transaction
	place  int64 // of the half message in the log

	signature [28]byte
}

// appendFrame appends the frame of one message.
func (t *frameTemplate) appendFrame(dst []byte, f *filling, body []byte) []byte {
	if t.key != nil {
		sum := t.key.Sign(func(dst []byte) []byte { return t.text.fill(dst, f) }, body)
		base64.StdEncoding.Encode(f.signature[:], sum[:])
	}
	start := len(dst)
	dst = t.fill(append(dst, 0, 0, 0, 0, 0, 0, 0, 0), f)
	header := len(dst) - start - framePrefix
	binary.BigEndian.PutUint32(dst[start:], uint32(4+header+len(body)))
	binary.BigEndian.PutUint32(dst[start+4:], uint32(header)) // its top byte 0 says JSON
	return append(dst, body...)
}

// fill appends the template with what a message puts into the holes.
func (t *frameTemplate) fill(dst []byte, f *filling) []byte {
	dst = append(dst, t.parts[0]...)
	for i, h := range t.holes {
		switch h {
		case queueHole:
			dst = strconv.AppendInt(dst, int64(f.queue), 10)
		case bornHole:
			dst = strconv.AppendInt(dst, f.born, 10)
		case keyHole:
			dst = strconv.AppendInt(dst, f.number, 10)
		case tagHole:
			dst = strconv.AppendInt(append(dst, "tag"...), f.tag, 10)
		case liteHole:
			dst = strconv.AppendInt(append(dst, "lite-"...), f.lite, 10)
		case uniqueHole:
			dst = append(dst, f.unique...)
		case opaqueHole:
			dst = strconv.AppendInt(dst, int64(f.opaque), 10)
		case timerHole:
			dst = strconv.AppendInt(dst, f.timer, 10)
		case halfHole:
			dst = strconv.AppendInt(dst, f.half, 10)
		case placeHole:
			dst = strconv.AppendInt(dst, f.place, 10)
		case signHole:
			dst = append(dst, f.signature[:]...)
		}
		dst = append(dst, t.parts[i+1]...)
	}
	return dst
}
