package protocol

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Marks of the topic in which a delivered message lies.
const (
	MarkTopic   = "0" // the topic that was asked for
	MarkRetry   = "1" // the retry topic of the group
	MarkRetryV2 = "2" // RocketMQ's other name for that
)

// OrderedReviveQueue is the reviveQid of messages that were taken in order. Source: KeyBuilder.POP_ORDER_REVIVE_QUEUE.
const OrderedReviveQueue int32 = 999

// Receipt names one delivery of one message: who has it may acknowledge the message or change its lease. Clients make
// its text from the answer to code 200050 and keep it in the property POP_CK. Source: ExtraInfoUtil#buildExtraInfo.
type Receipt struct {
	StartOffset   int64 // the first offset of the queue in the answer; acknowledgements in batches count from it
	PopTime       int64 // ms
	InvisibleTime int64 // ms
	ReviveQueue   int32
	Mark          string // MarkTopic or MarkRetry
	BrokerName    string
	QueueID       int32
	QueueOffset   int64
}

func (r Receipt) String() string {
	text := make([]byte, 0, 128) // on the stack; fmt.Sprintf would allocate for most of the parts
	for _, n := range [...]int64{r.StartOffset, r.PopTime, r.InvisibleTime, int64(r.ReviveQueue)} {
		text = append(strconv.AppendInt(text, n, 10), ' ')
	}
	text = append(append(text, r.Mark...), ' ')
	text = append(append(text, r.BrokerName...), ' ')
	text = append(strconv.AppendInt(text, int64(r.QueueID), 10), ' ')
	return string(strconv.AppendInt(text, r.QueueOffset, 10))
}

// receiptMax is the longest text of a receipt, many times the length that clients produce.
const receiptMax = 1024

// ParseReceipt reads the text of a receipt. What clients append to it is ignored: RocketMQ's proxy adds the position in
// the log.
func ParseReceipt(text string) (r Receipt, err error) {
	parts := slices.AppendSeq(make([]string, 0, 9), strings.SplitSeq(text[:min(len(text), receiptMax)], " "))
	if len(parts) < 8 || len(text) > receiptMax {
		return r, fmt.Errorf("receipt %s has not the form of POP_CK: eight parts between blanks", quote(text))
	}
	number := func(part, bits int) (n int64) {
		if err == nil {
			if n, err = strconv.ParseInt(parts[part], 10, bits); err != nil {
				err = fmt.Errorf("part %d of receipt %s is not an integer of %d bits", part+1, quote(text), bits)
			}
		}
		return n
	}
	r = Receipt{
		StartOffset:   number(0, 64),
		PopTime:       number(1, 64),
		InvisibleTime: number(2, 64),
		ReviveQueue:   int32(number(3, 32)),
		Mark:          parts[4],
		BrokerName:    parts[5],
		QueueID:       int32(number(6, 32)),
		QueueOffset:   number(7, 64),
	}
	if err == nil && r.Mark != MarkTopic && r.Mark != MarkRetry && r.Mark != MarkRetryV2 {
		err = fmt.Errorf("part 5 of receipt %s is none of 0, 1 and 2", quote(text))
	}
	return r, err
}

// AddQueue appends what h says of the messages that come from one queue. offsets are theirs, in the order of the body.
func (h *PopMessageResponseHeader) AddQueue(mark string, queue int32, offsets []int64) {
	if len(offsets) == 0 {
		return
	}
	head := mark + " " + strconv.Itoa(int(queue)) + " "
	list := make([]byte, 0, 12*len(offsets))
	for i, o := range offsets {
		if i > 0 {
			list = append(list, ',')
		}
		list = strconv.AppendInt(list, o, 10)
	}
	h.StartOffsets = joined(h.StartOffsets, head+strconv.FormatInt(slices.Min(offsets), 10))
	h.MessageOffsets = joined(h.MessageOffsets, head+string(list))
}

// AddOrderCount says how often a message that is taken in order was delivered before.
func (h *PopMessageResponseHeader) AddOrderCount(mark string, queue int32, offset int64, times int32) {
	h.OrderCounts = joined(h.OrderCounts, fmt.Sprintf("%s qo%d%%%d %d", mark, queue, offset, times))
}

func joined(list, entry string) string {
	if list == "" {
		return entry
	}
	return list + ";" + entry
}

// Receipt is that of a message without the property POP_CK, as clients make it.
func (h *PopMessageResponseHeader) Receipt(brokerName string, queue int32, offset int64) Receipt {
	r := Receipt{
		StartOffset:   offset,
		PopTime:       h.PopTime,
		InvisibleTime: h.InvisibleTime,
		ReviveQueue:   h.ReviveQueue,
		Mark:          MarkTopic,
		BrokerName:    brokerName,
		QueueID:       queue,
		QueueOffset:   offset,
	}
	head := MarkTopic + " " + strconv.Itoa(int(queue)) + " "
	for entry := range strings.SplitSeq(h.StartOffsets, ";") {
		if rest, ok := strings.CutPrefix(entry, head); ok {
			if start, err := strconv.ParseInt(rest, 10, 64); err == nil {
				r.StartOffset = start
			}
		}
	}
	return r
}
