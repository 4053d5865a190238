package osproc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"reflect"
	"sync"
	"syscall"

	"golang.org/x/sys/windows"
)

// Freeze and Resume have Linux's numbers for SIGSTOP and SIGCONT. CheckSignal refuses them.
const (
	Freeze = syscall.Signal(19)
	Resume = syscall.Signal(18)
)

// killedExitCode is what a Unix shell reports after SIGKILL. A supervisor restarts a child that ends with it.
const killedExitCode = 137

// CheckSignal returns an error if this operating system has no equivalent of sig.
func CheckSignal(sig syscall.Signal) error {
	if sig == Freeze || sig == Resume {
		return errors.New("a process cannot be frozen or resumed on Windows")
	}
	return nil
}

// Notify is signal.Notify until stop is called. It also delivers what other processes send with Signal.
func Notify(c chan<- os.Signal, signals ...os.Signal) (stop func()) {
	signal.Notify(c, signals...)
	stopEvents := watchEvents(c, signals)
	return sync.OnceFunc(func() {
		stopEvents()
		signal.Stop(c)
	})
}

// watchEvents creates the event of each signal and passes it on to c. If an event cannot be created, its signal ends
// the process (invariant 1).
func watchEvents(c chan<- os.Signal, signals []os.Signal) (stop func()) {
	quit, err := windows.CreateEvent(nil, 0, 0, nil)
	if err != nil {
		return func() {}
	}
	events, meanings := []windows.Handle{quit}, []os.Signal{nil}
	for _, sig := range signals {
		if event, err := createEvent(eventName(os.Getpid(), sig.String())); err == nil {
			events, meanings = append(events, event), append(meanings, sig)
		}
	}

	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			i, err := windows.WaitForMultipleObjects(events, false, windows.INFINITE)
			if err != nil || events[i] == quit {
				return
			}
			select {
			case c <- meanings[i]:
			default: // like package signal
			}
		}
	})

	return func() {
		_ = windows.SetEvent(quit)
		watcher.Wait()
		for _, event := range events {
			windows.CloseHandle(event)
		}
	}
}

// NotifyContext is signal.NotifyContext with Notify.
func NotifyContext(parent context.Context, signals ...os.Signal) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	received := make(chan os.Signal, 1)
	stop := Notify(received, signals...)
	go func() {
		select {
		case sig := <-received:
			cancel(signalError{sig})
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		cancel(nil)
		stop()
	}
}

// signalError is the cause of a context that a signal has cancelled.
type signalError struct{ signal os.Signal }

func (e signalError) Error() string { return e.signal.String() + " signal received" }

func (signalError) Unwrap() error { return context.Canceled }

// Signal sends sig to a process.
func Signal(pid int, sig syscall.Signal) error {
	if err := CheckSignal(sig); err != nil {
		return err
	}
	if sig == syscall.SIGKILL {
		return terminate(uint32(pid), nil)
	}
	event, err := openEvent(eventName(pid, sig.String()))
	if errors.Is(err, windows.ERROR_FILE_NOT_FOUND) {
		return terminate(uint32(pid), nil) // invariant 1
	}
	if err != nil {
		return err
	}
	defer windows.CloseHandle(event)
	return windows.SetEvent(event)
}

// SignalChild sends sig to a process that the caller has started.
func SignalChild(child *os.Process, sig os.Signal) error {
	var sendErr error
	// The handle keeps the pid from being reused.
	err := child.WithHandle(func(uintptr) { sendErr = Signal(child.Pid, sig.(syscall.Signal)) })
	return errors.Join(err, sendErr)
}

// SignalGroup sends sig to a process that was started with Detach. SIGKILL also ends its children; the process passes
// other signals on itself.
func SignalGroup(pid int, sig syscall.Signal) error {
	if sig != syscall.SIGKILL {
		return Signal(pid, sig)
	}
	parent, err := windows.OpenProcess(killAccess, false, uint32(pid)) // keeps the pid from being reused
	if err != nil {
		return err
	}
	defer windows.CloseHandle(parent)
	// The parent goes first, so that it starts no further child.
	if err := terminate(uint32(pid), nil); err != nil {
		return err
	}
	children, err := childrenOf(uint32(pid))
	for _, child := range children {
		// An older process is the child of an earlier owner of the pid. One that cannot be opened has exited.
		_ = terminate(child, func(process windows.Handle) bool { return startTime(process) >= startTime(parent) })
	}
	return err
}

const (
	killAccess     = windows.PROCESS_TERMINATE | windows.PROCESS_QUERY_LIMITED_INFORMATION | windows.SYNCHRONIZE
	exitWaitMillis = 10_000
)

// terminate ends a process and waits until it has released its files. If only is not nil, the process must satisfy it.
func terminate(pid uint32, only func(process windows.Handle) bool) error {
	process, err := windows.OpenProcess(killAccess, false, pid)
	if err != nil {
		return err
	}
	defer windows.CloseHandle(process)
	if only != nil && !only(process) {
		return nil
	}
	err = windows.TerminateProcess(process, killedExitCode) // fails for a process that is already exiting
	if state, _ := windows.WaitForSingleObject(process, exitWaitMillis); state == windows.WAIT_OBJECT_0 {
		return nil
	}
	return err
}

// startTime is in nanoseconds since 1970, and negative if it cannot be read.
func startTime(process windows.Handle) int64 {
	var created, exited, kernel, user windows.Filetime
	if windows.GetProcessTimes(process, &created, &exited, &kernel, &user) != nil {
		return -1
	}
	return created.Nanoseconds()
}

func childrenOf(pid uint32) (children []uint32, err error) {
	snapshot, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		return nil, err
	}
	defer windows.CloseHandle(snapshot)
	entry := windows.ProcessEntry32{Size: uint32(reflect.TypeFor[windows.ProcessEntry32]().Size())}
	for err = windows.Process32First(snapshot, &entry); err == nil; err = windows.Process32Next(snapshot, &entry) {
		if entry.ParentProcessID == pid {
			children = append(children, entry.ProcessID)
		}
	}
	if errors.Is(err, windows.ERROR_NO_MORE_FILES) {
		err = nil
	}
	return children, err
}

// Detach makes cmd start with a hidden console of its own, so that neither Ctrl-C nor the closing of the caller's
// window reaches it.
func Detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NO_WINDOW}
}

// eventName is in the global namespace, so that other logon sessions of the user see it. The default access control
// list keeps other users out.
func eventName(pid int, purpose string) string {
	return fmt.Sprintf(`Global\raftmq-%d-%s`, pid, purpose)
}

// createEvent creates an auto-reset event, or opens it if it exists.
func createEvent(name string) (windows.Handle, error) {
	wide, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return 0, err
	}
	event, err := windows.CreateEvent(nil, 0, 0, wide)
	if errors.Is(err, windows.ERROR_ALREADY_EXISTS) {
		err = nil
	}
	return event, err
}

func openEvent(name string) (windows.Handle, error) {
	wide, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return 0, err
	}
	return windows.OpenEvent(windows.EVENT_MODIFY_STATE, false, wide)
}
