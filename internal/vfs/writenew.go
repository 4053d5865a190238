package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// WriteNew writes a file of the real file system that must not exist. It is for files that people read and change, a
// configuration or a secret.
func WriteNew(name string, text []byte, mode fs.FileMode) error {
	f, err := OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists; choose another name or remove it (%w)", name, fs.ErrExist)
	}
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err != nil {
		os.Remove(name) // the next attempt would keep a truncated file, such as an empty secret
	}
	return err
}
