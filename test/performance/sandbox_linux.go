package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	workVariable  = "PERFORMANCE_WORK"  // the data directory; set only inside the sandbox
	ownerVariable = "PERFORMANCE_OWNER" // the system that a process belongs to; its descendants inherit it

	patience = 40 * time.Second // how much longer than planned a command may take
)

// measure runs the plan in a sandbox, and renders the results. The kernel ends all processes in the sandbox when the
// first one ends. Inside the sandbox, measure does not return.
func measure(o *options) error {
	if work := os.Getenv(workVariable); work != "" {
		if err := setUpSandbox(); err != nil {
			log.Fatal(err)
		}
		if err := runPlan(o, work); err != nil {
			log.Fatal(err)
		}
		os.Exit(0)
	}
	if !o.allowBusy {
		if err := requireIdle(idleBeforeRun); err != nil {
			return err
		}
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, o.limit)
	defer cancel()
	work, err := os.MkdirTemp("", "raftmq-performance-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	file := filepath.Join(o.tools, resultsFile)
	os.Remove(file) // that of the last run

	cmd := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	cmd.Stderr = os.Stderr
	// The user's contexts and variables, such as NAMESRV_ADDR, must not configure the systems.
	cmd.Env = []string{workVariable + "=" + work, "HOME=" + work, "PATH=" + o.tools + ":" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		Setsid:      true,
		Pdeathsig:   syscall.SIGKILL,
	}
	err = cmd.Run()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		log.Print("the time limit is reached")
		err = nil
	}
	if err != nil {
		return errors.Join(fmt.Errorf("the run ended early (%w), so the docs are unchanged; its samples are in %s", err, file), render(file, "", os.Stdout))
	}
	return render(file, o.docs, os.Stdout)
}

func setUpSandbox() error {
	interfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	if os.Getpid() != 1 || slices.ContainsFunc(interfaces, func(i net.Interface) bool { return i.Flags&net.FlagUp != 0 }) {
		return fmt.Errorf("%s is set outside a new namespace", workVariable)
	}
	if err := syscall.Mount("proc", "/proc", "proc", syscall.MS_NOSUID|syscall.MS_NODEV|syscall.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	return ip("link set lo up")
}

func ip(commands ...string) error {
	for _, c := range commands {
		if _, err := output("", 0, "ip", strings.Fields(c)...); err != nil {
			return err
		}
	}
	return nil
}

func command(ctx context.Context, owner, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), ownerVariable+"="+owner)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.WaitDelay = time.Second
	return cmd
}

// output runs a command that should take about the planned time.
func output(owner string, planned time.Duration, program string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), planned+patience)
	defer cancel()
	var stderr bytes.Buffer
	cmd := command(ctx, owner, program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", cmd, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}

// processes lists the live processes of the sandbox that were started for owner.
func processes(owner string) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, file := range files {
		if env, _ := os.ReadFile(file); bytes.Contains(env, []byte(ownerVariable+"="+owner+"\x00")) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			pids = append(pids, pid)
		}
	}
	return pids
}

// signalAll reports whether owner has any process.
func signalAll(owner string, sig syscall.Signal) bool {
	pids := processes(owner)
	for _, pid := range pids {
		syscall.Kill(pid, sig)
	}
	return len(pids) > 0
}

// retry repeats try until it succeeds or the limit has passed.
func retry(limit time.Duration, try func() error) error {
	for start := time.Now(); ; time.Sleep(500 * time.Millisecond) {
		if err := try(); err == nil || time.Since(start) > limit {
			return err
		}
	}
}
