package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// dialling is how many clients connect at the same time.
const dialling = 64

var errUsage = errors.New("usage: idle silent|heartbeat|pull ADDRESS TOPIC COUNT [tls]")

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "idle:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 4 || len(args) > 5 || (len(args) == 5 && args[4] != "tls") {
		return errUsage
	}
	count, err := strconv.Atoi(args[3])
	kind, known := kinds[args[0]]
	if err != nil || count < 1 || !known {
		return errUsage
	}
	dial := net.Dial
	if len(args) == 5 {
		dial = func(network, address string) (net.Conn, error) {
			// Nothing is said that matters. As on Java 21, clients offer no keys against quantum computers: these make a
			// greeting longer, which stays in memory.
			return tls.Dial(network, address, &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256}})
		}
	}
	ended := make(chan error, count)
	var begins errgroup.Group
	begins.SetLimit(dialling)
	var wait sync.WaitGroup
	defer wait.Wait()
	for i := range count {
		begins.Go(func() error {
			nc, err := dial("tcp", args[1])
			if err != nil {
				return err
			}
			c := &consumer{nc: nc, number: i, groups: (count + perGroup - 1) / perGroup, topic: args[2], kind: kind}
			if err := c.begin(); err != nil {
				return fmt.Errorf("client %d: %w", i, err)
			}
			go func() { ended <- c.live() }()
			return nil
		})
	}
	if err := begins.Wait(); err != nil {
		return err
	}
	fmt.Println(count, "clients are connected")
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	select {
	case <-stop:
		return nil
	case err := <-ended:
		return fmt.Errorf("a client was disconnected: %w", err)
	}
}

// kind is what a client does.
type kind struct{ beats, pulls bool }

var kinds = map[string]kind{"silent": {}, "heartbeat": {beats: true}, "pull": {beats: true, pulls: true}}

// beatInterval is that of RocketMQ's clients.
const beatInterval = 30 * time.Second
