package msgformat

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/remoting/message"
)

// Draft is a message that was read, and is yet to be sent.
type Draft struct {
	Body       []byte
	Properties map[string]string // with the tag and the keys; may be nil
	Flag       int32
	// Broker and Queue say where the original is. Queue is -1 if the input does not say.
	Broker string
	Queue  int32
	// IsExported says that a command or the console has written the message.
	IsExported bool
	// Ignored names the fields, columns and properties that are no part of the message. Only the first Draft of a CSV
	// input names the unknown columns.
	Ignored []string
	// Doubts are about what is sent as it was written, but was probably meant otherwise.
	Doubts []Doubt
}

// ofOriginal are the properties that describe how the original was sent, stored or delivered. A copy with them would be
// delayed again, wait for a transaction, or be dropped as a duplicate.
var ofOriginal = []string{
	message.PropertyUniqueKey, message.PropertyWait, message.PropertyCluster, message.PropertyRegion, message.PropertyTraceOn,
	message.PropertyDelay, message.PropertyTimerDelaySec, message.PropertyTimerDelayMillis, message.PropertyTimerDeliverMillis,
	message.PropertyTimerOutMillis, message.PropertyRealTopic, message.PropertyRealQueueID, message.PropertyTransaction,
	message.PropertyTransactionID, message.PropertyProducerGroup, message.PropertyCheckImmunitySecond, message.PropertyRetryTopic,
	message.PropertyOriginMessageID, message.PropertyReconsumeTime, message.PropertyMaxReconsumeTimes, message.PropertyPopCheckpoint,
	message.PropertyDLQOriginTopic, message.PropertyDLQOriginMessageID, message.PropertyUnverifiedOrigin, message.PropertyDeadLetter,
	message.PropertyMirroredFrom, "INNER_MULTI_QUEUE_OFFSET", "__RESERVED_LIGHT_QUEUES", "__BORNHOST", "TRANSACTION_CHECK_TIMES",
	"MIN_OFFSET", "MAX_OFFSET", message.PropertyStartDeliverTime,
}

// DelayProperties are those of ofOriginal with which the author of a new message can delay it.
var DelayProperties = []string{
	message.PropertyDelay, message.PropertyTimerDelaySec, message.PropertyTimerDelayMillis, message.PropertyTimerDeliverMillis,
	message.PropertyStartDeliverTime,
}

// written is a message as JSON and CSV have it.
type written struct {
	Draft
	body, encoding string
	tag, keys      *string            // nil if the input has no such field
	singles        []message.KeyValue // properties that have a column of their own
	described      []string           // the fields of describing that have a value
}

// isExported reports whether w has an offset and the time at which it was stored, as every export does.
func (w written) isExported() bool {
	has := func(name string) bool { return slices.Contains(w.described, name) }
	return (has("queue_offset") || has("offset")) && (has("stored") || has("died"))
}

// draft decodes the body, and gathers the properties of the copy.
func (w written) draft() (_ Draft, err error) {
	d := w.Draft
	if d.Body, err = DecodeBody(w.encoding, w.body); err != nil {
		return d, err
	}
	if len(d.Body) == 0 {
		return d, errors.New("the field body is missing or empty")
	}
	if d.Properties == nil {
		d.Properties = map[string]string{}
	}
	if err := d.restoreExact(); err != nil {
		return d, err
	}
	if err := errors.Join(d.merge("tag", w.tag, message.PropertyTags), d.merge("keys", w.keys, message.PropertyKeys)); err != nil {
		return d, err
	}

	if d.IsExported = w.isExported(); !d.IsExported {
		d.Ignored = w.described
	}
	if d.IsExported || d.hasStoredProperties() {
		d.dropProperties(ofOriginal, !d.IsExported) // they are from a stored message, whose delay is over
	}
	for _, p := range w.singles {
		if err := d.merge(propertyColumn+p.Name, &p.Value, p.Name); err != nil {
			return d, err
		}
	}
	if d.hasStoredProperties() { // an export whose properties were spread over columns
		d.dropProperties(ofOriginal, true)
	}

	if err := d.checkDelay(); err != nil {
		return d, err
	}
	d.dropProperties(neverSent, true)
	d.Doubts = d.doubts(!strings.EqualFold(w.encoding, Base64))
	if d.Properties[message.PropertyLiteTopic] != "" { // the broker derives the light queue from the parent topic
		delete(d.Properties, message.PropertyMultiDispatch)
	}
	return d, nil
}

// hasStoredProperties reports whether the properties are those of a message that has been sent before.
func (d *Draft) hasStoredProperties() bool {
	return d.Properties[message.PropertyUniqueKey] != "" || d.Properties[message.PropertyRealTopic] != ""
}

// neverSent is ofOriginal without DelayProperties.
var neverSent = slices.DeleteFunc(slices.Clone(ofOriginal), func(name string) bool { return slices.Contains(DelayProperties, name) })

func (d *Draft) dropProperties(names []string, report bool) {
	for _, name := range names {
		if _, has := d.Properties[name]; has && report {
			d.Ignored = append(d.Ignored, propertyColumn+name)
		}
		delete(d.Properties, name)
	}
}

// checkDelay refuses a delay that is no number, such as 1h. It removes one that is empty or not positive, which means
// no delay.
func (d *Draft) checkDelay() error {
	for _, name := range DelayProperties {
		text := strings.TrimSpace(d.Properties[name])
		if text == "" {
			delete(d.Properties, name)
			continue
		}
		switch delay, err := strconv.ParseInt(text, 10, 64); {
		case err != nil:
			return fmt.Errorf("the field %s%s is %.64q, not a whole number; for a duration such as 1h, use --delay", propertyColumn, name, text)
		case delay > 0:
			d.Properties[name] = strconv.FormatInt(delay, 10)
		default:
			delete(d.Properties, name)
		}
	}
	return nil
}

// DecodeBody is the inverse of Body. An empty encoding is Text.
func DecodeBody(encoding, text string) ([]byte, error) {
	switch strings.ToLower(encoding) {
	case "", Text:
		return []byte(text), nil
	case Base64:
		body, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return nil, fmt.Errorf("the field body is not base64, as the field encoding says: %w", err)
		}
		return body, nil
	case Raw:
		return nil, errors.New("the field encoding is raw: the body is compressed in an unknown way, and consumers could not read a copy")
	}
	return nil, fmt.Errorf("the field encoding is %.64q, not text or base64", encoding)
}

// restoreExact undoes what JSON did to the properties in the entry exactProperties, unless the user has edited them.
func (d *Draft) restoreExact() error {
	text, found := d.Properties[exactProperties]
	if !found {
		return nil
	}
	delete(d.Properties, exactProperties)
	exact, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return fmt.Errorf("the field properties.%s is not base64: %w", exactProperties, err)
	}
	shown := maps.Clone(d.Properties)
	originals := map[string][]message.KeyValue{} // by the name that JSON shows, which several may share
	for name, value := range message.Properties(string(exact)) {
		originals[asInJSON(name)] = append(originals[asInJSON(name)], message.KeyValue{Name: name, Value: value})
	}
	for name, all := range originals {
		isUnedited := slices.ContainsFunc(all, func(p message.KeyValue) bool { return asInJSON(p.Value) == shown[name] })
		if isUnedited || isReserved(name) {
			delete(d.Properties, name)
			for _, p := range all {
				d.Properties[p.Name] = p.Value
			}
		}
	}
	return nil
}

// merge sets a property from the field that repeats it. Nobody can tell which of two different values was edited.
func (d *Draft) merge(field string, value *string, property string) error {
	switch old, has := d.Properties[property]; {
	case value == nil:
	case has && asInJSON(old) != asInJSON(*value):
		return fmt.Errorf("the field %s is %.64q, but properties.%s is %.64q; change both, or remove one", field, *value, property, old)
	case !has && *value != "":
		d.Properties[property] = *value
	}
	return nil
}

// asInJSON replaces each invalid byte, as encoding/json does.
func asInJSON(text string) string { return string([]rune(text)) }
