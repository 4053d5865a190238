//go:build linux

package soak

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/test/grpcapp"
	"github.com/raftmq/raftmq/test/harness"
)

const (
	compatJava, javaVersion = "../../scripts/compat-java.sh", "5.5.1"
	compatV5                = "../../scripts/compat-v5.sh"

	queues    = 2           // of a topic in each broker group
	sendPause = time.Second // after each attempt of a lane
)

// client is a stock client library with its default settings, and its way to the cluster.
type client struct {
	grpc    bool
	build   []string
	command func(*site) []string
}

var clients = map[string]client{
	"java": {
		build:   []string{compatJava, javaVersion, "build"},
		command: func(s *site) []string { return []string{compatJava, javaVersion, s.addresses(":9876", ";"), "driver"} },
	},
	"go": {
		build:   []string{"go", "build", "-C", "../compat", "-o", "target/driver", "./cmd/driver"},
		command: func(s *site) []string { return []string{"../compat/target/driver", s.addresses(":9876", ";")} },
	},
	"go-proxy": {
		build:   []string{"go", "build", "-C", "../compat", "-o", "target/driver", "./cmd/driver"},
		command: func(*site) []string { return []string{"../compat/target/driver", remotingProxy} },
	},
	"java-grpc": {
		grpc:    true,
		build:   []string{compatV5, "java", "build"},
		command: func(s *site) []string { return []string{compatV5, "java", s.addresses(":8081", ";")} },
	},
	"java-grpc-proxy": {
		grpc:    true,
		build:   []string{compatV5, "java", "build"},
		command: func(*site) []string { return []string{compatV5, "java", proxyAddress} },
	},
}

func buildClients(names []string) error {
	for _, name := range names {
		c, ok := clients[name]
		if !ok {
			return fmt.Errorf("-clients: there is no client %q", name)
		}
		if out, err := exec.Command(c.build[0], c.build[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("build the client %s: %w\n%s", name, err, out)
		}
	}
	return nil
}

// createStream creates a stream's topic and its consumer group.
func (r *run) createStream(s stream) {
	topic := []string{"topic", "create", s.name(), "--queues", fmt.Sprint(queues)}
	group := []string{"group", "create", s.name()}
	if s.kind == ordered {
		topic = append(topic, "--ordered")
	}
	if s.kind == ordered && strings.HasPrefix(s.client, "go") { // it ignores a fixed queue layout; see docs/scaling.md
		topic = append(topic, "--groups", "1")
	}
	if s.kind == ordered && clients[s.client].grpc {
		group = append(group, "--ordered")
	}

	r.insist(topic...)
	r.insist(group...)
}

func (r *run) startDriver(name string) {
	line := clients[name].command(r.site)
	cmd := exec.CommandContext(r.t.Context(), line[0], line[1:]...)
	cmd.Stderr = openLog(r.t, name)
	cmd.Env = append(os.Environ(),
		"JAVA_OPTS=-Dtls.enable=true -Drmq.logback.configurationFile=rmq.client.logback.xml", // the client's usual log
		"JDK_JAVA_OPTIONS=-Drocketmq.log.root="+filepath.Join(*out, name),
	)
	for _, prefix := range []string{"ROCKETMQ", "COMPAT_PUBLISHER", "COMPAT_SUBSCRIBER"} {
		cmd.Env = append(cmd.Env, prefix+"_ACCESS_KEY="+user, prefix+"_SECRET_KEY="+password)
	}
	r.drivers[name] = harness.StartDriver(r.t, cmd, r.journal.delivered)
}

// consume starts a push consumer of a stream's topic. On a busy machine, the first request of a JVM can time out.
func (r *run) consume(s stream, group string) {
	request := harness.Request{Do: "push", Group: group, Topic: s.name(), Filter: "*"}
	if s.kind == ordered && !clients[s.client].grpc {
		request.Do = "orderly"
	}
	harness.MustRetry(r.t, func() error {
		_, err := r.drivers[s.client].Ask(request)
		return err
	})
}

// forgetGroup starts a consumer group and stops it again, so that its unread messages lie all over the log. They are
// small enough for a run of days. The result starts the consumer group again.
func (r *run) forgetGroup() (remember func()) {
	const group = "forgotten"
	s := stream{r.journal.streams[0].client, delayed}
	r.insist("group", "create", group, "--start", "first")
	r.journal.ledger.Subscribed(grpcapp.Subscription{Group: group, Topic: s.name()})
	r.consume(s, group)

	m, request := s.message(s.kind.lanes, 0) // no producer has this lane
	r.journal.sending(s, m)
	harness.MustRetry(r.t, func() error { return r.send(s, m.ID, request) })
	harness.MustRetry(r.t, r.journal.missing)

	_, err := r.drivers[s.client].Ask(harness.Request{Do: "stop", Group: group})
	harness.Must(r.t, err)
	return func() { r.consume(s, group) }
}

// produce starts all lanes. They end with ctx, when their last message is acknowledged; then done ends too.
func (r *run) produce(ctx context.Context) (done context.Context) {
	failed := log.New(openLog(r.t, "failed-sends"), "", log.Ltime)
	var lanes sync.WaitGroup
	for _, s := range r.journal.streams {
		for lane := range s.kind.lanes {
			lanes.Go(func() { r.runLane(ctx, s, lane, failed) })
		}
	}

	done, finish := context.WithCancel(context.Background())
	go func() {
		lanes.Wait()
		finish()
	}()
	r.t.Cleanup(lanes.Wait)
	return done
}

func (r *run) runLane(ctx context.Context, s stream, lane int, failed *log.Logger) {
	for n := 0; wait.Sleep(ctx, sendPause); n++ {
		m, request := s.message(lane, n)
		r.journal.sending(s, m)
		for err := r.send(s, m.ID, request); err != nil; err = r.send(s, m.ID, request) {
			failed.Printf("%s: %.400q", m.ID, err)
			if !wait.Sleep(r.t.Context(), sendPause) {
				return
			}
		}
	}
}

// send makes one call of a stock producer.
func (r *run) send(s stream, id string, request harness.Request) error {
	_, err := r.drivers[s.client].Ask(request)
	if err == nil {
		r.journal.acknowledged(id)
	}
	return err
}
