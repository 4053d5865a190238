package differences

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/remoting/protocol/fastjson"
)

// facts is a set of statements about a response, such as "field offset=1".
type facts map[string]bool

func (f facts) add(format string, args ...any) { f[fmt.Sprintf(format, args...)] = true }

// missingIn returns the facts that others lack, sorted.
func (f facts) missingIn(others facts) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(fact string) bool { return others[fact] })
}

// isAccepted reports whether a response code is no refusal.
func isAccepted(code int32) bool {
	return slices.Contains([]int32{protocol.Success, protocol.PullNotFound, protocol.PullRetryImmediately, protocol.PullOffsetMoved}, code)
}

// factsOf returns what a client can learn from the response to r, as far as it should be equal on both sides.
func (s *side) factsOf(r request, resp response) facts {
	f := facts{}
	if !isAccepted(resp.Code) || r.codeOnly {
		return f
	}
	for key := range resp.keys {
		if key != "remark" {
			f.add("header %s", key)
		}
	}
	for field := range resp.ExtFields {
		f.add("field %s", field)
	}
	for _, field := range r.same {
		f.add("field %s=%s", field, resp.ExtFields[field])
	}
	f.addBody(resp.body)

	if _, isScheduled := resp.ExtFields["recallHandle"]; r.readsBack && !isScheduled {
		f.addMessages("stored", s.stored(resp))
	}
	return f
}

func (f facts) addBody(body []byte) {
	var value any
	if !bytes.HasPrefix(body, []byte("{")) || fastjson.Unmarshal(body, &value, fastjson.Limits{}) != nil {
		f.addMessages("message", messagesIn(body))
		return
	}
	f.addShape("body", value)
	if bytes.Contains(body, []byte(`"brokerAddrs":{0:`)) {
		f.add("bare broker ids")
	}
}

// addMessages leaves out the values that each broker makes up.
func (f facts) addMessages(what string, messages []message.Message) {
	for i, m := range messages {
		f.add("%s %d has the body %.20q", what, i, m.Body)
		for name, value := range message.ParseProperties(m.Properties) {
			if slices.Contains([]string{"UNIQ_KEY", "CLUSTER", "MIN_OFFSET", "MAX_OFFSET"}, name) {
				value = ""
			}
			f.add("%s %d has the property %s=%.20q", what, i, name, value)
		}
	}
}

// namedEntries matches the paths of objects whose keys are names or numbers, which differ between the sides.
var namedEntries = regexp.MustCompile(`(Table|brokerAddrs|\.data|consumeStatsList\[\]|ModeMap|ModeMap\.\*|groupTopicMap)$`)

// addShape adds the path and type of every value.
func (f facts) addShape(path string, value any) {
	switch value := value.(type) {
	case object:
		f.add("%s is an object", path)
		for key, member := range value {
			if isNumber := strings.Trim(key, "0123456789") == ""; isNumber || namedEntries.MatchString(path) {
				key = "*"
			}
			f.addShape(path+"."+key, member)
		}
	case []any:
		f.add("%s is a list", path)
		for _, element := range value {
			f.addShape(path+"[]", element)
		}
	default:
		f.add("%s is a %T", path, value)
	}
}

// difference returns how raftmq's response falls short of RocketMQ's, or "".
func difference(r request, rocketMQ, raftMQ *side) string {
	theirs, ours := rocketMQ.ask(r), raftMQ.ask(r)
	isVague := theirs.Code == protocol.SystemError || theirs.Code == protocol.InvalidParameter || theirs.Code == noResponse
	switch {
	case theirs.Code == ours.Code:
	case isAccepted(theirs.Code) && !isAccepted(ours.Code):
		return fmt.Sprintf("refused with %d (%.150s)", ours.Code, oneLine(ours.Remark))
	case isVague, !isAccepted(theirs.Code) && ours.Code == protocol.SystemError:
		return ""
	default:
		return fmt.Sprintf("code %d instead of %d (%.150s)", ours.Code, theirs.Code, oneLine(ours.Remark))
	}

	missing := rocketMQ.factsOf(r, theirs).missingIn(raftMQ.factsOf(r, ours))
	if len(missing) == 0 {
		return ""
	}
	return lacks + strings.Join(missing, "; ")
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
