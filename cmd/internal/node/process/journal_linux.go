package process

import (
	"fmt"
	"os"
	"syscall"
)

// streamID returns the device and the inode of a file, as systemd writes them in JOURNAL_STREAM.
func streamID(file *os.File) string {
	info, err := file.Stat()
	if err != nil {
		return ""
	}
	stat := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}
