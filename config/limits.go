package config

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/raftmq/raftmq/internal/usertext"
)

// The limits of a cluster file or a document. They keep a broken generator from exhausting the memory or the stack, and
// leave room for the export of a broker group with the most topics. docs/limits.md states them.
const (
	fileBytesMax = 16 << 20
	// fileTokensMax bounds the words, punctuation marks and line ends, for each of which the parsers allocate memory.
	fileTokensMax = 2_000_000
	// valuesMax bounds the values that YAML aliases and HCL's for expressions produce from a short text.
	valuesMax = 1_000_000
	depthMax  = 32
	keysMax   = 1000 // the most keys of one block
	// problemsMax is the number of problems after which a file is not examined further.
	problemsMax = 1000
)

var (
	tooDeep     = fmt.Sprintf("the values are nested more than %d levels deep", depthMax)
	tooManyKeys = fmt.Sprintf("the block has more than %d keys", keysMax)
	tooExpanded = fmt.Sprintf("the file expands to more than %d values or %s", valuesMax, Bytes(fileBytesMax))
)

// ReadDocument reads a file for DecodeDocument. It stops as soon as the file is too large for that.
func ReadDocument(r io.Reader) ([]byte, error) { return io.ReadAll(io.LimitReader(r, fileBytesMax+1)) }

// smallFileBytesMax bounds a password file and a broker.conf. With all its keys, that has about 20 KiB.
const smallFileBytesMax = 256 << 10

// ReadFile is os.ReadFile for a file that a user names. It refuses one that is larger than a cluster file may be.
func ReadFile(name string) ([]byte, error) { return readAtMost(name, fileBytesMax) }

// ReadSmallFile is ReadFile for a password or a properties file, with a limit of 256 KiB.
func ReadSmallFile(name string) ([]byte, error) { return readAtMost(name, smallFileBytesMax) }

// ReadText returns the PlainText of a file for a parser, if it is within the limits of a cluster file.
func ReadText(name string) (string, error) { return ReadEncodedText(name, "") }

// ReadEncodedText is ReadText for a file in the named encoding, such as gbk. "" stands for UTF-8 or UTF-16.
func ReadEncodedText(name, encoding string) (string, error) {
	src, err := readFile(name)
	if err == nil && encoding != "" && len(src) <= fileBytesMax {
		var named usertext.Encoding
		if err = named.Set(encoding); err == nil {
			src, err = usertext.Convert(src, named)
		}
		if err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
	}
	text, exceeded := boundedText(src)
	if exceeded != "" {
		return "", fmt.Errorf("%s: %s", name, exceeded)
	}
	return text, err
}

func readAtMost(name string, limit int) ([]byte, error) {
	src, err := readFile(name)
	if len(src) > limit {
		return nil, fmt.Errorf("%s: the file is larger than %s", name, Bytes(limit))
	}
	return src, err
}

// boundedText returns the PlainText of src, or the limit that it exceeds.
func boundedText(src []byte) (text, exceeded string) {
	if len(src) > fileBytesMax {
		return "", fmt.Sprintf("the file is larger than %s", Bytes(fileBytesMax))
	}
	if text = PlainText(src); countTokens(text) > fileTokensMax {
		return "", fmt.Sprintf("the file has more than %d words, punctuation marks and line ends", fileTokensMax)
	}
	return text, ""
}

// countTokens counts each run of letters and digits, and every other character except blanks. A hyphen or underscore
// continues a word that begins with a letter.
func countTokens(text string) (n int) {
	var inWord, inNumber bool
	for _, c := range text {
		isLetter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
		isDigit := '0' <= c && c <= '9'
		isJoiner := c == '-' || c == '_'
		continuesWord := inWord && (isLetter || isDigit || isJoiner)
		if continuesWord || (inNumber && isDigit) {
			continue
		}
		inWord, inNumber = isLetter, isDigit
		if c != ' ' && c != '\t' {
			n++
		}
	}
	return n
}

// expansion counts what a file produces.
type expansion struct{ values, bytes int }

// add counts a value with a text of the given length, and reports whether the file is still within its limits.
func (e *expansion) add(bytes int) bool {
	e.values, e.bytes = e.values+1, e.bytes+bytes
	return !e.exceeded()
}

func (e *expansion) exceeded() bool { return e.values > valuesMax || e.bytes > fileBytesMax }

// What a problem shows of a long text, in characters.
const (
	excerptMax = 200
	messageMax = 1000
)

// excerpt returns the part of a long line around a column, and the column in that part.
func excerpt(line string, column int) (string, int) {
	if utf8.RuneCountInString(line) <= excerptMax {
		return line, column
	}
	first := max(column-excerptMax/2, 1)
	var out strings.Builder
	if first > 1 {
		out.WriteString("…")
		column -= first - 2
	}
	at := 0
	for _, r := range line {
		if at++; at >= first+excerptMax {
			return out.String() + "…", column
		} else if at >= first {
			out.WriteRune(r)
		}
	}
	return out.String(), column
}

// shortened leaves out the middle of a message that quotes a very long value.
func shortened(message string) string {
	if len(message) <= messageMax {
		return message
	}
	return strings.ToValidUTF8(message[:messageMax/2], "") + "…" + strings.ToValidUTF8(message[len(message)-messageMax/2:], "")
}
