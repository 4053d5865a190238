package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/osproc"
	"github.com/raftmq/raftmq/internal/errno"
)

// errClosedPipe ends a command without a message, because a reader such as head leaves on purpose.
var errClosedPipe = &ExitError{Code: ExitClosedPipe}

// SurviveClosedPipes turns a write to a closed pipe into an error. By default it would kill a server whose log reader
// has gone, or a command in the middle of a change. Child processes would inherit signal.Ignore.
func SurviveClosedPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// streams are the standard output and standard error of one command.
type streams struct {
	stdout, stderr *stream
	clock          clock
	wide           bool // -o wide: tables are not fitted to a terminal
}

type streamsKey struct{}

func newStreams(stdout, stderr io.Writer) *streams {
	all := &streams{}
	open := func(name string, to io.Writer) *stream {
		s := &stream{name: name, to: to, all: all}
		s.healthy, s.fail = context.WithCancelCause(context.Background())
		return s
	}
	all.stdout, all.stderr = open("standard output", stdout), open("standard error", stderr)
	return all
}

// streamsOf returns the streams of the command that ctx belongs to. Outside a command they never fail or block.
func streamsOf(ctx context.Context) *streams {
	if all, ok := ctx.Value(streamsKey{}).(*streams); ok {
		return all
	}
	return newStreams(io.Discard, io.Discard)
}

func (all *streams) err() error { return cmp.Or(all.stdout.err(), all.stderr.err()) }

// outcome adds a failed write to the error that a command has returned. An unrelated error keeps its exit code.
func (all *streams) outcome(err error) error {
	var exit *ExitError
	switch failed := all.err(); {
	case failed == nil, errors.Is(err, failed):
		return err
	case err == nil, errors.Is(err, context.Canceled):
		return failed
	case failed == errClosedPipe:
		return err
	case errors.As(err, &exit) && exit.Err == nil:
		return &ExitError{Code: exit.Code, Err: failed}
	default:
		return &ExitError{Code: invocation.ExitCode(err), Err: errors.Join(err, failed)}
	}
}

// stream is the checked writer. It remembers its first error, so callers need not check each write.
type stream struct {
	name    string
	to      io.Writer
	all     *streams
	healthy context.Context // ends with the first error as its cause
	fail    context.CancelCauseFunc

	syncing sync.Mutex // only one of two concurrent fsyncs would get the error
	syncErr error
}

func (s *stream) err() error { return context.Cause(s.healthy) }

// Write writes nothing to standard output after an error, so that the data has no gap.
func (s *stream) Write(b []byte) (int, error) {
	if err := s.err(); err != nil && s == s.all.stdout {
		return 0, err
	}
	s.all.clock.pause()
	defer s.all.clock.resume()
	n, err := s.to.Write(b)
	if err != nil {
		return n, s.record(err)
	}
	return n, nil
}

// record notes a failure and returns the error of the stream.
func (s *stream) record(err error) error {
	if path, ok := err.(*fs.PathError); ok { // its path is /dev/stdout
		err = path.Err
	}
	if errno.Is(err, syscall.EPIPE) {
		s.fail(errClosedPipe)
	} else {
		s.fail(&ExitError{Code: ExitFailed, Err: fmt.Errorf("cannot write to %s: %w", s.name, err)})
	}
	return s.err()
}

// Sync must succeed before a command commits or confirms what it has written to out, its standard output. It makes a
// file durable, and fails if the reader of a pipe has left data unread. A write that failed on a full disk does not
// make it fail, because the earlier writes are intact. After one failure it always fails.
func Sync(out io.Writer) error {
	s, ok := out.(*stream)
	if !ok {
		return nil
	}
	s.syncing.Lock()
	defer s.syncing.Unlock()
	if s.syncErr != nil || s.err() == errClosedPipe {
		return s.err()
	}
	s.all.clock.pause()
	defer s.all.clock.resume()
	if err := syncFile(s.to); err != nil {
		s.syncErr = s.record(err)
	}
	return s.syncErr
}

func syncFile(w io.Writer) error {
	file, ok := w.(*os.File)
	if !ok {
		return nil
	}
	switch info, err := file.Stat(); {
	case err != nil:
		return err
	case info.Mode().IsRegular():
		if err := file.Sync(); !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, syscall.EINVAL) {
			return err
		}
	case info.Mode()&fs.ModeNamedPipe != 0 && osproc.IsAbandoned(file):
		return syscall.EPIPE
	}
	return nil
}

// OutputErr returns the error of the command's standard output, or nil if every write has succeeded.
func OutputErr(ctx context.Context) error { return streamsOf(ctx).stdout.err() }

// WhileWritable is WithSignals for a command that prints until it is interrupted: the context also ends when a write to
// standard output fails, or the reader of standard error has gone. A command that makes a change of several steps uses
// WithSignals, and finishes the change.
func WhileWritable(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := invocation.WithSignals(ctx)
	all := streamsOf(ctx)
	context.AfterFunc(all.stdout.healthy, cancel)
	context.AfterFunc(all.stderr.healthy, func() {
		if all.stderr.err() == errClosedPipe {
			cancel()
		}
	})
	return ctx, cancel
}
