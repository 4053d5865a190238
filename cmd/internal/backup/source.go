package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/raftlog"
)

// openSource opens a backup that the user names; stdio is standard input. What reads it ends with ctx.
func openSource(ctx context.Context, name string, stdin io.Reader) (io.ReadCloser, error) {
	in := io.NopCloser(stdin)
	if name != stdio {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		if st, err := f.Stat(); err == nil && st.IsDir() {
			f.Close()
			return nil, command.Usagef("%s is a directory; specify a backup file", name)
		}
		in = f
	}
	r := bufio.NewReaderSize(in, 1<<20)
	if unpack := packedWith(r); unpack != "" {
		in.Close()
		return nil, command.Usagef("%s is compressed; decompress it in a pipe: %s %s | raftmq backup … -", name, unpack, name)
	}
	return source{ctx, r, in}, nil
}

type source struct {
	ctx      context.Context
	buffered *bufio.Reader
	io.Closer
}

func (s source) Read(b []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	return s.buffered.Read(b)
}

// Seek works if the source is a file.
func (s source) Seek(offset int64, whence int) (int64, error) {
	f, ok := s.Closer.(*os.File)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	if whence == io.SeekCurrent {
		offset -= int64(s.buffered.Buffered())
	}
	s.buffered.Reset(f)
	return f.Seek(offset, whence)
}

// packedWith is the command that unpacks what r begins with, "" if it is not packed.
func packedWith(r *bufio.Reader) string {
	head, _ := r.Peek(6) // a short file is no backup either, which its reader says
	for _, p := range []struct{ magic, command string }{{"\x1f\x8b", "gzip -dc"}, {"\x28\xb5\x2f\xfd", "zstd -dc"},
		{"\xfd7zXZ\x00", "xz -dc"}, {"BZh", "bzip2 -dc"}, {"\x04\x22\x4d\x18", "lz4 -dc"}} {
		if bytes.HasPrefix(head, []byte(p.magic)) {
			return p.command
		}
	}
	return ""
}

// unusable says which backup it was, with the exit code of what is not as it should be.
func unusable(name string, err error) error {
	if errors.Is(err, raftlog.ErrBackup) {
		return command.Unhealthyf("%s: %w", name, err)
	}
	return fmt.Errorf("%s: %w", name, err)
}
