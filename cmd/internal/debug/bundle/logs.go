package bundle

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
)

// logBytesMax is how much of the end of a log is taken.
const logBytesMax = 4 << 20

// logEnd is the end of a log.
type logEnd struct {
	file, text string
	err        error
}

// logEnds reads the ends of logs, each of which may be a pipe.
func logEnds(files []string) (all []logEnd) {
	for _, file := range files {
		text, err := tail(file)
		all = append(all, logEnd{file, text, err})
	}
	return all
}

func addLogs(a *archive, logs []logEnd) {
	names := map[string]int{}
	for _, l := range logs {
		name := filepath.Base(l.file)
		if names[name]++; names[name] > 1 { // several directories have a file with this name
			name = fmt.Sprintf("%d-%s", names[name], name)
		}
		a.add(path.Join("logs", name), l.text, l.err)
	}
}

func tail(file string) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	_, err = f.Seek(-logBytesMax, io.SeekEnd)
	text, err := lastLines(f, err == nil) // a shorter file, or a pipe, is read from its beginning
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return text, nil
}

// lastLines returns the whole lines within the last bytes of r. cut says that r begins within one.
func lastLines(r io.Reader, cut bool) (string, error) {
	var b []byte
	part := make([]byte, 64<<10)
	for {
		n, err := r.Read(part)
		if b = append(b, part[:n]...); len(b) > 2*logBytesMax {
			b, cut = append(b[:0], b[len(b)-logBytesMax:]...), true
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			return "", err
		}
	}
	if cut { // half a secret would not be known
		var whole bool
		if _, b, whole = bytes.Cut(b, []byte("\n")); !whole {
			return "", fmt.Errorf("its last %d bytes contain no line break", logBytesMax)
		}
	}
	return string(b), nil
}
