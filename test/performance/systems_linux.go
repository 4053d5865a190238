package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

const (
	stockTopic  = "stock"
	e2eTopic    = "stock-e2e" // and its consumer group
	readyWithin = 75 * time.Second
)

// system is a cluster under test.
type system struct {
	name             string
	nameServer, grpc string
	start            func(*system) error
	warmUp           func(*system) error // only for JVMs, which are suspended between turns instead of stopped
	backend          *system             // runs whenever this system does
	dir              string              // empty while the system is stopped
}

// enter makes the system ready for its turn.
func (r *runner) enter(s *system) (err error) {
	if s.backend != nil {
		if err := r.enter(s.backend); err != nil {
			return err
		}
	}
	defer func() {
		if err != nil {
			s.stop()
		}
	}()
	if s.dir != "" {
		signalAll(s.name, syscall.SIGCONT)
		return r.settle(s)
	}
	if s.dir, err = os.MkdirTemp(r.work, ""); err != nil {
		return err
	}
	if err := s.start(s); err != nil {
		return err
	}
	if s.warmUp != nil {
		log.Printf("%s: warming up", s.name)
		if err := s.warmUp(s); err != nil {
			return err
		}
		syscall.Sync()
	}
	return r.settle(s)
}

// settle waits until a system takes sends without errors. RocketMQ's slaves reconnect after they were suspended.
func (r *runner) settle(s *system) error {
	if s.nameServer == "" { // a proxy
		return nil
	}
	return retry(readyWithin, func() error {
		run, err := r.bench(s, r.each/3, "produce", "-w", "16")
		if err == nil && len(run.Failures) > 0 {
			err = fmt.Errorf("sends fail: %v", run.Failures)
		}
		return err
	})
}

// leave ends the system's turn.
func (s *system) leave() {
	if s.warmUp != nil {
		signalAll(s.name, syscall.SIGSTOP)
	} else {
		s.stop()
	}
	if s.backend != nil {
		s.backend.leave()
	}
	syscall.Sync()
}

func (s *system) stop() {
	for signalAll(s.name, syscall.SIGKILL) {
		time.Sleep(200 * time.Millisecond)
	}
	os.RemoveAll(s.dir)
	s.dir = ""
}

// launch starts a script of scripts/peers.
func (s *system) launch(script string, port int, args ...string) error {
	cmd := command(context.Background(), s.name, "scripts/peers/"+script, append([]string{strconv.Itoa(port), s.dir}, args...)...)
	return cmd.Start()
}

func (r *runner) createTopics(s *system) error {
	for _, topic := range []string{stockTopic, e2eTopic} {
		err := retry(readyWithin, func() error {
			_, err := output("", 0, r.raftmq, "topic", "create", topic, "--queues", "8", "--type", "NORMAL", "-n", s.nameServer)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// raftmqSystem runs the cluster file that the program's own "config init" writes.
func (r *runner) raftmqSystem(name, program string) *system {
	const groups = 3
	return &system{name: name, nameServer: "127.0.0.1:9876", grpc: "127.0.0.1:8081;127.0.0.2:8081;127.0.0.3:8081", start: func(s *system) error {
		run := func(args ...string) error {
			_, err := output(name, 0, program, args...)
			return err
		}
		file := filepath.Join(s.dir, "cluster.hcl")
		if err := run("config", "init", file, "--hosts", "127.0.0.1,127.0.0.2,127.0.0.3", "--groups", strconv.Itoa(groups)); err != nil {
			return err
		}
		if err := run("dev", "up", "-c", file, "--dir", filepath.Join(s.dir, "data")); err != nil {
			return err
		}
		for i := 1; i < groups; i++ { // otherwise the cluster would spread its leaders during a sample
			err := retry(patience, func() error {
				return run("raft", "transfer-leader", "-c", file, "--group", fmt.Sprintf("RaftNode%02d", i), "--to", fmt.Sprintf("n%d", i))
			})
			if err != nil {
				return err
			}
		}
		return r.createTopics(s)
	}}
}

func (r *runner) launchRocketMQ(s *system, script string, port int, args ...string) error {
	if err := os.Symlink(filepath.Join(r.tools, "lib"), filepath.Join(s.dir, "lib")); err != nil {
		return err
	}
	return s.launch("rocketmq/"+script, port, args...)
}

func (r *runner) rocketMQSystem(name, script string, port int, args ...string) *system {
	return &system{name: name, nameServer: fmt.Sprintf("127.0.0.1:%d", port),
		start: func(s *system) error {
			if err := r.launchRocketMQ(s, script, port, args...); err != nil {
				return err
			}
			if err := r.createTopics(s); err != nil {
				return err
			}
			return r.settle(s)
		},
		warmUp: func(s *system) error {
			// Reads come first, so that the code for sends is compiled last. A cold broker may fail this run.
			if _, err := r.bench(s, r.warmUp/6, "e2e", "--warmup", "0s", "--rate", "3000", "-w", "16"); err != nil {
				log.Printf("%s: warming up: %v", name, err)
			}
			return r.warmRemoting(s)
		},
	}
}

func (r *runner) proxySystem(backend *system, port int) *system {
	return &system{name: rocketMQProxy, grpc: fmt.Sprintf("127.0.0.1:%d", port), backend: backend,
		start: func(s *system) error {
			if err := r.launchRocketMQ(s, "proxy.sh", port, backend.nameServer); err != nil {
				return err
			}
			return retry(readyWithin, func() error {
				conn, err := net.Dial("tcp", s.grpc)
				if err != nil {
					return err
				}
				return conn.Close()
			})
		},
		warmUp: func(s *system) error { return r.warmProducer(s, "e2e", s.grpc, r.warmUp) },
	}
}
