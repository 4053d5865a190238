package archive

import (
	"archive/tar"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"strings"
	"time"
)

// sumsName is the last part, in the format of sha256sum.
const (
	sumsName = "SHA256SUMS"
	sumsMax  = 64 << 10
)

// ErrDamaged: the bytes are not those of a whole archive.
var ErrDamaged = errors.New("damaged or cut archive")

// Writer writes an archive.
type Writer struct {
	tar  *tar.Writer
	at   time.Time
	sums strings.Builder
}

// NewWriter returns a Writer whose parts were made at a time.
func NewWriter(w io.Writer, at time.Time) *Writer { return &Writer{tar: tar.NewWriter(w), at: at} }

// Part adds a part. write must write size bytes.
func (w *Writer) Part(name string, size int64, write func(io.Writer) error) error {
	if err := w.header(name, size); err != nil {
		return err
	}
	sum := sha256.New()
	if err := write(io.MultiWriter(w.tar, sum)); err != nil {
		return err
	}
	fmt.Fprintf(&w.sums, "%x  %s\n", sum.Sum(nil), name)
	return w.tar.Flush()
}

func (w *Writer) header(name string, size int64) error {
	return w.tar.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: w.at})
}

// Close adds the sums and ends the archive.
func (w *Writer) Close() error {
	if err := w.header(sumsName, int64(w.sums.Len())); err != nil {
		return err
	}
	if _, err := io.WriteString(w.tar, w.sums.String()); err != nil {
		return err
	}
	return w.tar.Close()
}

// Reader reads an archive.
type Reader struct {
	src  *source
	tar  *tar.Reader
	name string
	sum  hash.Hash
	sums strings.Builder // the checksums of the parts read so far

	read   int64 // bytes of the present part
	summed int64 // bytes after those that sum has already; see Resume
}

// NewReader returns a Reader.
func NewReader(r io.Reader) *Reader {
	src := &source{Reader: r}
	return &Reader{src: src, tar: tar.NewReader(src)}
}

// Next goes on to the next part, which Read reads. It returns io.EOF itself when all parts were read and have their
// sums.
func (r *Reader) Next() (name string, size int64, err error) {
	if err := r.finish(); err != nil {
		return "", 0, err
	}
	h, err := r.tar.Next()
	if err != nil {
		return "", 0, damaged(err)
	}
	if h.Name == sumsName {
		return "", 0, r.end()
	}
	r.name = h.Name
	r.sum = sha256.New()
	r.read = 0
	r.summed = 0
	return h.Name, h.Size, nil
}

// Read reads the present part.
func (r *Reader) Read(b []byte) (int, error) {
	n, err := r.tar.Read(b)
	known := min(int64(n), r.summed)
	r.sum.Write(b[known:n])
	r.read, r.summed = r.read+int64(n), r.summed-known
	if err != nil && err != io.EOF {
		err = damaged(err)
	}
	return n, err
}

// finish reads what is left of the present part, for its sum.
func (r *Reader) finish() error {
	if r.name == "" {
		return nil
	}
	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	fmt.Fprintf(&r.sums, "%x  %s\n", r.sum.Sum(nil), r.name)
	r.name = ""
	return nil
}

// end compares the sums. It reads the source to its end, so that who writes into a pipe can finish.
func (r *Reader) end() error {
	sums, err := io.ReadAll(io.LimitReader(r.tar, sumsMax))
	if err != nil {
		return damaged(err)
	}
	if string(sums) != r.sums.String() {
		return fmt.Errorf("%w: %s does not fit what is there", ErrDamaged, sumsName)
	}
	switch _, err := r.tar.Next(); {
	case err == nil:
		return fmt.Errorf("%w: something follows %s", ErrDamaged, sumsName)
	case err != io.EOF:
		return damaged(err)
	}
	if _, err := io.Copy(io.Discard, r.src); err != nil {
		return damaged(err)
	}
	return io.EOF
}

// damaged is an error of package tar, or of the source, within an archive that has no end yet.
func damaged(err error) error {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, tar.ErrHeader) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}
