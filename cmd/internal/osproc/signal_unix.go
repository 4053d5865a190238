//go:build unix

package osproc

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
)

// Freeze and Resume are SIGSTOP and SIGCONT, which package syscall lacks on Windows.
const (
	Freeze = syscall.SIGSTOP
	Resume = syscall.SIGCONT
)

// CheckSignal returns an error if this operating system has no equivalent of sig.
func CheckSignal(syscall.Signal) error { return nil }

// Notify is signal.Notify until stop is called.
func Notify(c chan<- os.Signal, signals ...os.Signal) (stop func()) {
	signal.Notify(c, signals...)
	return func() { signal.Stop(c) }
}

// NotifyContext returns a context that ends when one of the signals arrives.
func NotifyContext(ctx context.Context, signals ...os.Signal) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, signals...)
}

// Signal sends sig to a process.
func Signal(pid int, sig syscall.Signal) error { return syscall.Kill(pid, sig) }

// SignalChild sends sig to a process that the caller has started.
func SignalChild(child *os.Process, sig os.Signal) error { return child.Signal(sig) }

// SignalGroup sends sig to a process that was started with Detach, and to its children.
func SignalGroup(pid int, sig syscall.Signal) error { return syscall.Kill(-pid, sig) }

// Detach makes cmd start in a session of its own, without the files that this process has inherited, such as a lock or
// a pipe of its caller.
func Detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	for _, name := range descriptors() {
		if fd, err := strconv.Atoi(name); err == nil && fd > 2 {
			syscall.CloseOnExec(fd)
		}
	}
}

// descriptors lists the open file descriptors of this process.
func descriptors() []string {
	for _, dir := range []string{"/proc/self/fd", "/dev/fd"} {
		if d, err := os.Open(dir); err == nil {
			defer d.Close()
			names, _ := d.Readdirnames(-1)
			return names
		}
	}
	return nil
}

// AnnouncePIDFile makes this process known to HasPIDFile. On Unix its command line already does.
func AnnouncePIDFile(string) {}
