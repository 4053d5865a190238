package access

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/raftmq/raftmq/config"
)

// yamlFile reads YAML as RocketMQ does, with the YAML 1.1 rules of SnakeYAML 2.0. The yaml package only parses: it
// would resolve scalars by YAML 1.2 and refuse duplicate keys. Errors and remarks name the file and the line. They
// never quote a scalar, because any scalar may be a password.
type yamlFile struct {
	name          string
	remarks       []string
	remarked      map[string]bool           // the elements of remarks
	values, bytes int                       // that aliases and merge keys have led to so far
	mappings      map[*yaml.Node][]yamlPair // the results of pairs; nil while a mapping is being read
}

type yamlPair struct{ key, value *yaml.Node }

func (f *yamlFile) remark(at *yaml.Node, format string, args ...any) {
	if text := f.errorAt(at.Line, format, args...).Error(); !f.remarked[text] { // an alias leads to the same node again
		f.remarks, f.remarked[text] = append(f.remarks, text), true
	}
}

// withdraw removes all remarks but the first few.
func (f *yamlFile) withdraw(kept int) {
	for _, text := range f.remarks[kept:] {
		delete(f.remarked, text)
	}
	f.remarks = f.remarks[:kept]
}

// The limits of what a file may expand to, which are those of a cluster file.
const (
	valuesMax = 1_000_000
	bytesMax  = 16 << 20
	// numberBytesMax bounds the text of an integer, whose conversion takes more than linear time.
	numberBytesMax = 1000
)

// count adds nodes to what the file expands to, and fails beyond the limits.
func (f *yamlFile) count(at *yaml.Node, nodes ...*yaml.Node) error {
	for _, n := range nodes {
		f.values, f.bytes = f.values+1, f.bytes+len(resolved(n).Value)
	}
	if f.values > valuesMax || f.bytes > bytesMax {
		return f.errorAt(at.Line, "the file expands to more than %d values or %s; split it", valuesMax, config.Bytes(bytesMax))
	}
	return nil
}

func (f *yamlFile) errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("%s:%d: %s", f.name, line, fmt.Sprintf(format, args...))
}

// parse returns the root of the only document in text that is not empty, or nil if there is none.
func (f *yamlFile) parse(text string) (root *yaml.Node, err error) {
	f.mappings, f.remarked = map[*yaml.Node][]yamlPair{}, map[string]bool{}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, f.syntaxError(text, err)
		case len(doc.Content) == 0 || isNull(doc.Content[0]):
		case root != nil:
			return nil, f.errorAt(doc.Line, "a second YAML document starts here, and RocketMQ refuses such a file; put each document into a file of its own")
		default:
			root = doc.Content[0]
		}
	}
}

var yamlErrorPrefix = regexp.MustCompile(`^yaml: (line \d+: )?`)

// syntaxError rewrites an error of the parser. The parser reports no line, or the line on which the enclosing construct
// starts, so the line is found as the shortest beginning of the text that fails in the same way.
func (f *yamlFile) syntaxError(text string, err error) error {
	lines := strings.SplitAfter(text, "\n")
	first, last := 1, len(lines)
	for first < last {
		middle := (first + last) / 2
		if other := firstSyntaxError(strings.Join(lines[:middle], "")); other.Error() == err.Error() {
			last = middle
		} else {
			first = middle + 1
		}
	}
	cause := yamlErrorPrefix.ReplaceAllString(err.Error(), "")
	switch {
	case strings.Contains(cause, "anchor '"): // quotes the value
		cause = "a value that starts with * is an alias, and this one has no anchor; put the value in quotes"
	case strings.Contains(cause, "cannot start any token"):
		cause += "; indent with spaces, and put a value that starts with %, @ or ` in quotes"
	default:
		if line, pasted := config.PastedCause(strings.Join(lines[:min(first, len(lines))], "")); line > 0 {
			first, cause = line, pasted
		}
	}
	return f.errorAt(first, "invalid YAML: %s", cause)
}

// firstSyntaxError returns io.EOF if all documents of text parse.
func firstSyntaxError(text string) error {
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		if err := decoder.Decode(new(yaml.Node)); err != nil {
			return err
		}
	}
}

// resolved returns the node that an alias stands for, and any other node itself.
func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// items returns the items of a sequence, with aliases resolved.
func items(n *yaml.Node) []*yaml.Node {
	all := make([]*yaml.Node, len(n.Content))
	for i, item := range n.Content {
		all[i] = resolved(item)
	}
	return all
}

// pairs returns the keys and values of a mapping, with aliases and merge keys resolved. The last of duplicate keys
// counts. The mapping's own keys override merged ones, and an earlier merged mapping overrides a later one. Source:
// SafeConstructor#flattenMapping.
func (f *yamlFile) pairs(n *yaml.Node) ([]yamlPair, error) { return f.flatten(n, true) }

// flatten implements pairs. ownKeysOverride is false for a mapping that is written directly behind a merge key: there
// SnakeYAML keeps the first value of a key.
func (f *yamlFile) flatten(n *yaml.Node, ownKeysOverride bool) ([]yamlPair, error) {
	if all, seen := f.mappings[n]; seen {
		if all == nil {
			return nil, f.errorAt(n.Line, "the mapping is merged into itself")
		}
		return all, nil
	}
	f.mappings[n] = nil

	all, own := []yamlPair{}, map[string]*yaml.Node{}
	index := map[string]int{} // in all, by key
	add := func(p yamlPair) { index[p.key.Value], all = len(all), append(all, p) }
	for i := 0; i+1 < len(n.Content); i += 2 {
		p := yamlPair{resolved(n.Content[i]), resolved(n.Content[i+1])}
		if p.key.Tag == "!!merge" {
			merged, err := f.merged(n.Content[i+1])
			if err != nil {
				return nil, err
			}
			for _, m := range merged {
				if _, found := index[m.key.Value]; !found {
					add(m)
				}
			}
			continue
		}

		at, found := index[p.key.Value]
		switch earlier := own[p.key.Value]; {
		case earlier != nil:
			f.remark(p.key, "the key repeats the one on line %d; the last one counts, as in RocketMQ", earlier.Line)
			all[at] = yamlPair{}
			add(p)
		case !found:
			add(p)
		case ownKeysOverride:
			all[at] = p
		}
		own[p.key.Value] = p.key
	}

	all = slices.DeleteFunc(all, func(p yamlPair) bool { return p.key == nil })
	f.mappings[n] = all
	return all, nil
}

// merged returns the pairs of the mapping or mappings that are the value of a merge key.
func (f *yamlFile) merged(value *yaml.Node) (all []yamlPair, err error) {
	sources := []*yaml.Node{value}
	if list := resolved(value); list.Kind == yaml.SequenceNode {
		sources = list.Content
	}
	for _, source := range sources {
		if resolved(source).Kind != yaml.MappingNode {
			return nil, f.errorAt(source.Line, "the value of << must be a mapping or a list of mappings")
		}
		pairs, err := f.flatten(resolved(source), source.Kind == yaml.AliasNode)
		if err != nil {
			return nil, err
		}
		f.values += len(pairs)
		if err := f.count(source, source); err != nil {
			return nil, err
		}
		all = append(all, pairs...)
	}
	return all, nil
}

// implicitTags give the type of a scalar without quotes or a tag. Source: SnakeYAML's Resolver.
var implicitTags = []struct {
	tag     string
	pattern *regexp.Regexp
}{
	{"!!null", regexp.MustCompile(`^(|~|null|Null|NULL)$`)},
	{"!!bool", regexp.MustCompile(`^(yes|Yes|YES|no|No|NO|true|True|TRUE|false|False|FALSE|on|On|ON|off|Off|OFF)$`)},
	{"!!int", regexp.MustCompile(`^[-+]?(0b_*[01][01_]*|0_*[0-7][0-7_]*|0|0x_*[0-9a-fA-F][0-9a-fA-F_]*|[1-9][0-9_]*(:[0-5]?\d)*)$`)},
	{"!!float", regexp.MustCompile(`^([-+]?((\d[\d_]*\.[\d_]*|\.[\d_]+)([eE][-+]?\d+)?|\d[\d_]*([eE][-+]?\d+|(:[0-5]?\d)+\.[\d_]*)|\.(inf|Inf|INF))|\.(nan|NaN|NAN))$`)},
	{"!!timestamp", regexp.MustCompile(`^\d{4}-(\d\d-\d\d|\d\d?-\d\d?([Tt]|[ \t]+)\d\d?:\d\d:\d\d(\.\d*)?([ \t]*(Z|[-+]\d\d?(:\d\d)?))?)$`)},
}

// tagOf returns the YAML 1.1 type of a scalar.
func tagOf(n *yaml.Node) string {
	if n.Style&yaml.TaggedStyle != 0 {
		return n.Tag
	}
	for _, implicit := range implicitTags {
		if n.Style == 0 && implicit.pattern.MatchString(n.Value) {
			return implicit.tag
		}
	}
	return "!!str"
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && tagOf(n) == "!!null" }

// text returns a scalar as Java converts its value to a string, and "" for null. field names the scalar in errors.
func (f *yamlFile) text(n *yaml.Node, field string) (string, error) {
	if n.Kind != yaml.ScalarNode {
		return "", f.errorAt(n.Line, "%s is a list or a mapping, and must be a single value; put it in quotes if it is text", field)
	}
	if strings.ContainsRune(n.Value, utf8.RuneError) {
		return "", f.errorAt(n.Line, "%s has a control character or is not valid UTF-8; save the file as UTF-8", field)
	}
	switch tagOf(n) {
	case "!!str":
		return n.Value, nil
	case "!!null":
		return "", nil
	case "!!bool":
		return strconv.FormatBool(slices.Contains([]string{"true", "yes", "on"}, strings.ToLower(n.Value))), nil
	case "!!int":
		if text, ok := javaInteger(n.Value); ok {
			return text, nil
		}
	case "!!float":
		if text, ok := javaDouble(n.Value); ok {
			return text, nil
		}
	}
	return "", f.errorAt(n.Line, "YAML reads %s as a number, a date or a tagged value, not as text; put the value that clients use in quotes", field)
}

// javaInteger converts a YAML 1.1 integer to decimal notation.
func javaInteger(text string) (string, bool) {
	if len(text) > numberBytesMax {
		return "", false
	}
	parts := strings.Split(strings.ReplaceAll(text, "_", ""), ":")
	n, ok := new(big.Int).SetString(parts[0], 0)
	if !ok {
		return "", false
	}
	for _, part := range parts[1:] { // base 60
		digit, err := strconv.ParseInt(part, 10, 64)
		if err != nil {
			return "", false
		}
		n.Mul(n, big.NewInt(60)).Add(n, big.NewInt(digit*int64(n.Sign())))
	}
	return n.String(), (n.IsInt64() && n.Int64() == int64(int32(n.Int64()))) || len(parts) == 1 // SnakeYAML overflows beyond 32 bits in base 60
}

// javaDouble converts a number as Double.toString does. It reports false where Java uses an exponent, because the
// digits then depend on the Java version.
func javaDouble(text string) (string, bool) {
	x, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	if size := math.Abs(x); err != nil || !(size >= 1e-3 && size < 1e7) {
		return "", false
	}
	text = strconv.FormatFloat(x, 'f', -1, 64)
	if !strings.Contains(text, ".") {
		text += ".0"
	}
	return text, true
}

// boolean converts a scalar as fastjson does, and returns current if the scalar is null or empty. Source:
// TypeUtils#castToBoolean.
func (f *yamlFile) boolean(n *yaml.Node, field string, current bool) (bool, error) {
	text, err := f.text(n, field)
	if err != nil {
		return false, err
	}
	if tag := tagOf(n); tag == "!!int" || tag == "!!float" {
		whole, _, _ := strings.Cut(text, ".")
		return whole == "1", nil
	}
	switch strings.ToLower(text) {
	case "true", "1", "y", "t":
		return true, nil
	case "false", "0", "n", "f":
		return false, nil
	case "", "null":
		return current, nil
	}
	return false, f.errorAt(n.Line, "%s must be true or false", field)
}
