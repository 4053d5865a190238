package history

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"strconv"
)

// A body is "value|length|crc|filler". The checksum covers value and filler, and the filler is the value again and
// again: no page of one message is like a page of another.

const headBytes = 16 // of a body, beside the value

// AppendBody appends the body of a message, about size bytes long. There is no "|" in value.
func AppendBody(b []byte, value string, size int) []byte {
	length := max(0, size-len(value)-headBytes)
	b = fmt.Appendf(b, "%s|%d|--------|", value, length)
	start := len(b)
	for unit := value + "."; len(b) < start+length; {
		b = append(b, unit[:min(len(unit), start+length-len(b))]...)
	}
	copy(b[start-9:], checksum([]byte(value), b[start:]))
	return b
}

// ValueOf returns the value of a body, or what is wrong with it, which is a value that nobody sends.
func ValueOf(b []byte) string {
	parts := bytes.SplitN(b, []byte("|"), 4)
	if len(parts) != 4 {
		return fmt.Sprintf("not a body: %.40q", b)
	}
	if length, err := strconv.Atoi(string(parts[1])); err != nil || length != len(parts[3]) || checksum(parts[0], parts[3]) != string(parts[2]) {
		return fmt.Sprintf("damaged body: %.60q", b)
	}
	return string(parts[0])
}

func checksum(value, filler []byte) string {
	return fmt.Sprintf("%08x", crc32.Update(crc32.ChecksumIEEE(value), crc32.IEEETable, filler))
}
