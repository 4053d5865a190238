package process

import (
	"bytes"
	"io"
	"os"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
)

// logOutput returns where a process writes its log.
func logOutput(env invocation.Environment) io.Writer {
	file, isFile := env.Stderr.(*os.File)
	if stream := invocation.EnvValue(env.Environ, "JOURNAL_STREAM"); isFile && stream != "" && stream == streamID(file) {
		return journal{file}
	}
	return env.Stderr
}

// journal is an hclog.LevelWriter that begins each line with its priority, as sd-daemon(3) describes.
type journal struct{ io.Writer }

var priorities = map[hclog.Level]string{hclog.Trace: "<7>", hclog.Debug: "<7>", hclog.Info: "<6>", hclog.Warn: "<4>", hclog.Error: "<3>"}

func (j journal) LevelWrite(level hclog.Level, entry []byte) (int, error) {
	var marked []byte
	for line := range bytes.Lines(entry) {
		marked = append(append(marked, priorities[level]...), line...)
	}
	_, err := j.Write(marked)
	return len(entry), err
}
