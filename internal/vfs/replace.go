package vfs

import "errors"

// Replace gives the file name the content that write puts into an empty file. Readers see the old or the new content.
// For that to hold after a power cut, write must sync the file.
func Replace(fsys FS, name string, write func(File) error) error {
	temporary := name + ".tmp"
	if err := fsys.RemoveAll(temporary); err != nil { // left by a crash
		return err
	}
	f, err := fsys.Create(temporary)
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		return errors.Join(err, fsys.Remove(temporary))
	}
	return fsys.Rename(temporary, name)
}
