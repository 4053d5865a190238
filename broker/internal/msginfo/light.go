package msginfo

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// LightPrefix begins the name of every light queue, and of the consumer groups that read light queues without being
// created.
const LightPrefix = "%LMQ%"

var (
	errLightName  = fmt.Errorf("the name of a light queue begins with %s, has at most %d bytes of UTF-8, and contains no slash, comma or control character", LightPrefix, light.NameBytesMax)
	errLitePrefix = errors.New("names that begin with " + topicattr.LiteQueuePrefix + " are reserved for lite topics")
)

// CheckLightName returns an error that states the rule for names unless name is that of a light queue, which may be a
// lite topic. Names are freer than those of topics, because rocketmq-mqtt makes them from MQTT topic filters.
func CheckLightName(name string) error {
	illegal := func(c rune) bool { return c == '/' || c == ',' || unicode.IsControl(c) }
	rest, ok := strings.CutPrefix(name, LightPrefix)
	hasLegalLength := rest != "" && len(name) <= light.NameBytesMax
	if !ok || !hasLegalLength || !utf8.ValidString(rest) || strings.ContainsFunc(rest, illegal) {
		return errLightName
	}
	if strings.HasPrefix(name, topicattr.LiteQueuePrefix) {
		if parent, lite, _ := topicattr.SplitLiteQueue(name); message.ValidateTopic(parent) != nil || topicattr.CheckLiteName(lite) != nil {
			return errLitePrefix
		}
	}
	return nil
}

// LightQueues returns the light queues that the properties of a message for topic t name: its lite topic, and with
// dispatch those of INNER_MULTI_DISPATCH. The error says why a property is invalid; names then has those of the other.
func LightQueues(t *state.Topic, properties string, dispatch bool) (names []string, err error) {
	if lite, _ := message.Property(properties, message.PropertyLiteTopic); strings.TrimSpace(lite) != "" {
		if err = checkLiteTopic(t, lite); err == nil {
			names = []string{topicattr.LiteQueue(t.Name, lite)}
		} else {
			err = fmt.Errorf("property %s is refused: %w", message.PropertyLiteTopic, err)
		}
	}
	if list, _ := message.Property(properties, message.PropertyMultiDispatch); dispatch && strings.TrimSpace(list) != "" {
		all, invalid := appendDispatched(names, t, list)
		if invalid != nil {
			return names, cmp.Or(err, fmt.Errorf("property %s is refused: %w", message.PropertyMultiDispatch, invalid))
		}
		names = all
	}
	return names, err
}

func checkLiteTopic(t *state.Topic, name string) error {
	if !t.Kind().Is(topicattr.Lite) {
		return fmt.Errorf("topic %s has no lite topics, because its message.type is not %s", t.Name, topicattr.TypeLite)
	}
	if err := checkParent(t); err != nil {
		return err
	}
	return topicattr.CheckLiteName(name)
}

// checkParent returns an error unless light queues can refer to the messages of t.
func checkParent(t *state.Topic) error {
	switch {
	case IsSharedTopic(t.Name) || IsGroupTopic(t.Name):
		return errors.New("system, reply, retry and dead-letter topics have no light queues")
	case t.Compacted():
		return errors.New("a compacted topic has no light queues")
	}
	return nil
}

// appendDispatched appends the names in the value of INNER_MULTI_DISPATCH to own, which is empty or has the message's
// lite topic. The list may repeat that name, as in a message that was read from the lite topic, but no other lite
// topic.
func appendDispatched(own []string, t *state.Topic, list string) ([]string, error) {
	if err := checkParent(t); err != nil {
		return nil, err
	}
	names := own
	for name := range strings.SplitSeq(list, ",") {
		if name == "" || slices.Contains(own, name) {
			continue
		}
		err := CheckLightName(name)
		if strings.HasPrefix(name, topicattr.LiteQueuePrefix) {
			err = errLitePrefix
		}
		if err != nil {
			return nil, fmt.Errorf("%.64q: %w", name, err)
		}
		names = append(names, name)
	}
	return names, nil
}
