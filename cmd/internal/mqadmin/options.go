package mqadmin

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/htmlindex"
)

// ErrUsage is a command line that names no command or has wrong options; its text says what to write.
var ErrUsage = errors.New("mqadmin")

// values are the options of a command line by letter (letterOf). Those of kind N and BOOL were checked by parse.
type values map[byte]string

func (v values) has(letter byte) bool {
	_, ok := v[letter]
	return ok
}

// text is the option's value, or otherwise if it is not given.
func (v values) text(letter byte, otherwise string) string {
	if v.has(letter) {
		return v[letter]
	}
	return otherwise
}

func (v values) number(letter byte, otherwise int64) int64 {
	if n, err := strconv.ParseInt(v[letter], 10, 64); err == nil {
		return n
	}
	return otherwise
}

// int32 is the option's value, nil if it is not given.
func (v values) int32(letter byte) *int32 {
	if !v.has(letter) {
		return nil
	}
	n := int32(v.number(letter, 0))
	return &n
}

func (v values) bool(letter byte, otherwise bool) bool {
	if v.has(letter) {
		return strings.EqualFold(v[letter], "true")
	}
	return otherwise
}

// decoded returns a body as text, from the character set that an option names. Without it the bytes are unchanged.
func (v values) decoded(letter byte, body []byte) string {
	if charset, err := htmlindex.Get(v[letter]); err == nil {
		body, _ = charset.NewDecoder().Bytes(body) // invalid bytes become U+FFFD
	}
	return string(body)
}

// synopsisOption matches one option of a synopsis: what stands before it, its name, and the kind of its value, if it takes one.
var synopsisOption = regexp.MustCompile(`([\[(|]?) ?-(-?\w+)(?: (\w+))?`)

// letterOf is under what an option is kept. Of longer names it is the second character, as a capital, which no other option has: N for -bn, A for --attributes.
func letterOf(name string) byte {
	if len(name) == 1 {
		return name[0]
	}
	return name[1] - 'a' + 'A'
}

// options reads the synopsis: kinds are the options with the kind of their value, "" for a switch; of the letters in each entry of needed
// one must be given.
func (c *command) options() (kinds map[byte]string, needed []string) {
	kinds = map[byte]string{'n': "ADDRESSES"}
	for _, m := range synopsisOption.FindAllStringSubmatch(c.synopsis, -1) {
		letter := letterOf(m[2])
		kinds[letter] = m[3]
		switch m[1] {
		case "[":
		case "|":
			needed[len(needed)-1] += string(letter)
		default:
			needed = append(needed, string(letter))
		}
	}
	return kinds, needed
}

// parse reads options as RocketMQ's tools do: -t orders, -torders and -t=orders are the same.
func (c *command) parse(args []string) (values, error) {
	kinds, needed := c.options()
	given := values{}
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if len(arg) < 2 || arg[0] != '-' {
			return nil, c.misuse("unexpected argument %q", arg)
		}
		name, _, _ := strings.Cut(arg, "=")
		if short := c.shortName(name); short != "" {
			name, arg = "-"+short, "-"+short+arg[len(name):]
		}
		if why := unsupported[c.name+" "+name]; why != "" {
			return nil, c.misuse("%s is not supported: %s", name, why)
		}
		letter, value := c.split(arg[1:])
		kind, known := kinds[letter]
		switch {
		case !known:
			return nil, c.misuse("there is no option %s", arg)
		case kind == "":
			value = "true"
		case value == "" && len(args) == 0:
			return nil, c.misuse("%s needs a value", arg)
		case value == "":
			value, args = args[0], args[1:]
		}
		value = strings.TrimSpace(value)
		if !fits(kind, value) {
			return nil, c.misuse("-%c %s: want %s", letter, value, wanted[kind])
		}
		given[letter] = value
	}
	for _, letters := range needed {
		if !strings.ContainsFunc(letters, func(r rune) bool { return given.has(byte(r)) }) {
			return nil, c.misuse("%s is missing", c.names(letters))
		}
	}
	return given, nil
}

// names are the options that are kept under some letters: "-b or -c".
func (c *command) names(letters string) string {
	var all []string
	for _, m := range synopsisOption.FindAllStringSubmatch(c.synopsis, -1) {
		if strings.IndexByte(letters, letterOf(m[2])) >= 0 {
			all = append(all, "-"+m[2])
		}
	}
	return strings.Join(all, " or ")
}

// split takes the value that stands in one word with its option off.
func (c *command) split(word string) (letter byte, value string) {
	name, value, _ := strings.Cut(word, "=")
	if len(name) >= 2 && strings.Contains(c.synopsis, "-"+name+" ") {
		return letterOf(name), value
	}
	return word[0], strings.TrimPrefix(word[1:], "=")
}

// wanted describes the kinds of values that fits checks.
var wanted = map[string]string{
	"N": "a number", "BOOL": "true or false", "CHARSET": "a character set, such as UTF-8 or GBK", "JSON": "a JSON object",
	"K": "K, because only keys are indexed; printMsg -s finds messages by tag",
}

func fits(kind, value string) bool {
	switch kind {
	case "CHARSET":
		_, err := htmlindex.Get(value)
		return err == nil
	case "JSON":
		return json.Unmarshal([]byte(value), new(map[string]any)) == nil
	case "K":
		return value == "K"
	case "N":
		_, err := strconv.ParseInt(value, 10, 64)
		return err == nil
	case "BOOL":
		return strings.EqualFold(value, "true") || strings.EqualFold(value, "false")
	}
	return true
}

func (c *command) misuse(format string, args ...any) error {
	return fmt.Errorf("%w %s: %s\n%s", ErrUsage, c.name, fmt.Sprintf(format, args...), c.help())
}
