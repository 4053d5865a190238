//go:build linux

package cluster

import (
	"errors"
	"os"
)

// FlipBit changes one bit of a byte of a file, in place, so that a running member meets it.
func FlipBit(name string, at int64) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	b := make([]byte, 1)
	if _, err = f.ReadAt(b, at); err == nil {
		b[0] ^= 1 << (at % 8)
		_, err = f.WriteAt(b, at)
	}
	return errors.Join(err, f.Close())
}
