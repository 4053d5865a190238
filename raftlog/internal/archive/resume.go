package archive

import (
	"encoding"
	"errors"
	"io"
)

// Mark is how much of a part has been read, with the state of its sum.
type Mark struct {
	Bytes int64
	Sum   []byte
}

// Mark returns how far the present part has been read.
func (r *Reader) Mark() (Mark, error) {
	sum, err := r.sum.(encoding.BinaryMarshaler).MarshalBinary()
	return Mark{r.read + r.summed, sum}, err
}

// Resume skips the first bytes of a part of which nothing has been read yet. m is a Mark of the same part that includes
// them. The source must be an io.Seeker.
func (r *Reader) Resume(bytes int64, m Mark) error {
	seeker, ok := r.src.Reader.(io.Seeker)
	if !ok || bytes < 0 || bytes > m.Bytes {
		return errors.New("the archive cannot be read from the middle")
	}
	if err := r.sum.(encoding.BinaryUnmarshaler).UnmarshalBinary(m.Sum); err != nil {
		return err
	}
	if _, err := seeker.Seek(bytes, io.SeekCurrent); err != nil {
		return err
	}
	r.read = bytes
	r.summed = m.Bytes - bytes
	r.src.skipped = bytes
	for unused := make([]byte, 1<<20); r.src.skipped > 0; {
		if _, err := r.tar.Read(unused[:min(int64(len(unused)), r.src.skipped)]); err != nil && r.src.skipped > 0 {
			return damaged(err)
		}
	}
	return nil
}

// source lets package tar, which cannot seek within a part, count the bytes that were skipped.
type source struct {
	io.Reader
	skipped int64 // Read reports so many bytes without reading any
}

func (s *source) Read(b []byte) (int, error) {
	if s.skipped == 0 {
		return s.Reader.Read(b)
	}
	n := min(int64(len(b)), s.skipped)
	s.skipped -= n
	return int(n), nil
}
