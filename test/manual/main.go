package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Commands that prepare a dev cluster for a page.
const (
	devUp       = "raftmq dev up"
	createTopic = " && raftmq topic create orders --queues 2"
	sixOrders   = ` && raftmq topic produce orders -m "order 1015" --count 6`
	consumed    = " && raftmq topic consume orders --group billing --from first --count 6"
	archived    = ` && until raftmq tier status --topics | grep -q '^orders'; do sleep 1; done`
	backedUp    = ` && until grep -rq '"restorable"' raftmq-dev/tier; do sleep 1; done`
	emptied     = " && raftmq dev down && rm -r raftmq-dev/n? && ! raftmq dev up --timeout 10s" // the nodes wait as a standby
	oldCluster  = "export NAMESRV_ADDR=127.0.0.1:32500 && raftmq dev up --dir raftmq-dev-old --nodes 1 --port-base 32500"
)

// pages has every page with a transcript, and the command that starts the cluster that the page assumes.
// A page without one starts its own, or needs none.
var pages = map[string]string{
	"README.md":             devUp,
	"deploy/README.md":      "",
	"docs/apply.md":         devUp,
	"docs/backup.md":        devUp + " --tier" + createTopic + sixOrders + archived + backedUp,
	"docs/cluster.md":       devUp + createTopic,
	"docs/compaction.md":    devUp,
	"docs/failover.md":      devUp + createTopic,
	"docs/grpc.md":          devUp,
	"docs/java-examples.md": devUp,
	"docs/light-queues.md":  devUp,
	"docs/lite-topics.md":   devUp,
	"docs/login.md":         "",
	"docs/messaging.md":     devUp + createTopic + sixOrders + consumed,
	"docs/migration.md":     devUp + " && " + oldCluster + createTopic + sixOrders,
	"docs/monitoring.md":    devUp,
	"docs/mqadmin.md":       devUp,
	"docs/nodes.md":         devUp + " --nodes 5",
	"docs/operations.md":    devUp + createTopic + sixOrders + consumed,
	"docs/priorities.md":    devUp,
	"docs/quotas.md":        devUp,
	"docs/recovery.md":      devUp + createTopic + ` && raftmq topic produce orders -m "order 1015" && raftmq cluster status`,
	"docs/resize.md":        devUp + " --shared-nodes",
	"docs/security.md":      devUp,
	"docs/standby.md":       devUp + " --tier" + createTopic + sixOrders + archived + backedUp + emptied,
	"docs/static-topics.md": devUp + " --shared-nodes",
	"docs/status.md":        devUp,
	"docs/tier.md":          devUp + " --tier" + createTopic + sixOrders + archived,
	"docs/tutorial.md":      "",
	"docs/upgrades.md":      devUp,
}

func main() {
	record := flag.Bool("record", false, "write the output into the pages instead of checking it")
	flag.Parse()
	if err := run(flag.Args(), *record); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
	fmt.Println("PASS")
}

func run(names []string, record bool) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	binary := os.Getenv("TEST_BINARY")
	if binary == "" {
		dir, err := os.MkdirTemp("", "manual")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		binary = filepath.Join(dir, "raftmq")
		if out, err := exec.CommandContext(ctx, "go", "build", "-o", binary, "./cmd/raftmq").CombinedOutput(); err != nil {
			return fmt.Errorf("go build: %w\n%s", err, out)
		}
	}
	binary, err := filepath.Abs(binary)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(pages))
	}
	var failures []error
	for _, name := range names {
		fmt.Println("===", name)
		if err := runPage(ctx, &session{binary: binary, recording: record}, name); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", name, err))
		}
	}
	return errors.Join(failures...)
}

func runPage(ctx context.Context, s *session, name string) (err error) {
	start, known := pages[name]
	if !known {
		return errors.New("not a page with a transcript")
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.open(ctx, start); err != nil {
		return err
	}
	var outputs []string
	for _, step := range parse(string(text)) {
		switch step := step.(type) {
		case file:
			err = os.WriteFile(filepath.Join(s.dir, step.name), []byte(step.text), 0o600)
		case receipt:
			err = s.awaitReceipt(ctx, step)
		case command:
			var output string
			output, err = s.follow(ctx, step)
			outputs = append(outputs, output)
		}
		if err != nil {
			return err
		}
	}
	if !s.recording {
		return nil
	}
	return writeOutputs(name, outputs)
}

// writeOutputs updates a page, and its Chinese translation if it has one.
func writeOutputs(page string, outputs []string) error {
	for _, name := range []string{page, strings.TrimSuffix(page, ".md") + ".zh-CN.md"} {
		text, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		updated, err := withOutputs(string(text), outputs)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := os.WriteFile(name, []byte(updated), 0o644); err != nil {
			return err
		}
	}
	return nil
}
