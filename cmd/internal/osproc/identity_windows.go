package osproc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// Alive reports whether a process exists and has not exited.
func Alive(pid int) bool {
	process, err := windows.OpenProcess(windows.SYNCHRONIZE, false, uint32(pid))
	if err != nil {
		return errors.Is(err, windows.ERROR_ACCESS_DENIED) // it is another user's
	}
	defer windows.CloseHandle(process)
	state, err := windows.WaitForSingleObject(process, 0)
	return err == nil && state != windows.WAIT_OBJECT_0
}

// AnnouncePIDFile makes this process known to HasPIDFile until it exits. file may be empty. If its directory is
// missing, writing the file reports that.
func AnnouncePIDFile(file string) {
	if file == "" {
		return
	}
	if name, err := pidFileEvent(os.Getpid(), file); err == nil {
		_, _ = createEvent(name) // stays open
	}
}

// HasPIDFile reports whether a process has announced the given pid file, by any of its paths.
func HasPIDFile(pid int, file, _ string) bool {
	name, err := pidFileEvent(pid, file)
	if err != nil {
		return false
	}
	event, err := openEvent(name)
	if err == nil {
		windows.CloseHandle(event)
	}
	return err == nil || errors.Is(err, windows.ERROR_ACCESS_DENIED) // it exists, and an administrator started the process
}

// pidFileEvent names the event by the identity of the file's directory, which is the same for all paths to it and
// differs for a copy.
func pidFileEvent(pid int, file string) (string, error) {
	dir, err := os.Open(filepath.Dir(file))
	if err != nil {
		return "", err
	}
	defer dir.Close()
	var info windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(windows.Handle(dir.Fd()), &info); err != nil {
		return "", err
	}
	return eventName(pid, fmt.Sprintf("%x-%x-%x-%s", info.VolumeSerialNumber, info.FileIndexHigh, info.FileIndexLow, filepath.Base(file))), nil
}
