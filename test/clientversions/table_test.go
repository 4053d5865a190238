package clientversions

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/test/harness"
)

var (
	withTable = flag.Bool("table", false, "run the table, which fetches its clients")
	withProxy = flag.Bool("proxy", false, "let the remoting clients connect through raftmq proxy")
	only      = flag.String("only", "", "run only the rows whose name matches this regular expression")
)

const (
	// messagesPerStep reaches every broker group, whether a producer takes its queues in turn or at random.
	messagesPerStep = 24
	// patience outlasts a client's timers for routes, heartbeats and locks, one after the other.
	patience = 4 * time.Minute
	// startsAtOnce keeps the processes that start from timing each other out.
	startsAtOnce = 2
)

func TestMain(m *testing.M) { harness.Main(m) }

// application is a running row.
type application struct {
	row
	command []string
	send    func(bodies []string) error
	log     string
	failure error // ends the row

	mu        sync.Mutex
	processed map[string]bool
	failed    []string // bodies with which the listener has failed
}

func TestTable(t *testing.T) {
	if !*withTable {
		t.Skip("needs -table")
	}
	selected := slices.DeleteFunc(rows(), func(r row) bool { return !regexp.MustCompile(*only).MatchString(r.name()) })
	var apps []*application
	for _, r := range selected {
		command, err := r.install(r.version)
		if err != nil {
			harness.Missing(t, r.name(), ": ", err)
		}
		apps = append(apps, &application{row: r, command: command, processed: map[string]bool{}})
	}
	secure, open := startSite(t, selected), startSite(t, selected, "--open-clients")
	sites := []*site{secure, open}

	// step runs in all rows that have not failed.
	step := func(name string, atOnce int, do func(*application) error) {
		began := time.Now()
		var group errgroup.Group
		group.SetLimit(atOnce)
		for _, a := range apps {
			group.Go(func() error {
				if a.failure == nil {
					if a.failure = do(a); a.failure != nil {
						t.Errorf("%s, %s: %v\n%s", a.name(), name, a.failure, a.endOfLog())
					}
				}
				return nil
			})
		}
		_ = group.Wait() // failures are reported above
		t.Logf("%s: %v", name, time.Since(began).Round(time.Second))
	}

	step("start", startsAtOnce, func(a *application) error {
		if a.noLogin {
			return a.start(t, open)
		}
		return a.start(t, secure)
	})
	step("single messages, batches and a retry", len(apps), (*application).sendAllKinds)

	for _, s := range sites {
		s.Kill(followerNode)
	}
	step("without a follower", len(apps), (*application).sendWithoutPause)
	for _, s := range sites {
		s.Start(followerNode)
		s.awaitHealth()
	}

	for _, s := range sites {
		s.Kill(leaderNode)
	}
	step("without the leader", len(apps), func(a *application) error { return a.sendAndAwait(singles("after")) })

	passed := slices.DeleteFunc(slices.Clone(apps), func(a *application) bool { return a.failure != nil })
	t.Logf("%d of %d rows pass", len(passed), len(apps))
}

// start runs the row's driver until the test ends, starts its consumer, and sends a first message.
func (a *application) start(t *testing.T, s *site) error {
	address := s.nameServer
	if a.isGRPC {
		address = s.endpoint
	}
	home := t.TempDir()
	a.log = filepath.Join(home, "stderr")
	log, err := os.Create(a.log)
	if err != nil {
		return err
	}
	defer log.Close()

	cmd := exec.CommandContext(t.Context(), a.command[0], a.command[1:]...)
	cmd.Dir = home
	cmd.Stderr = log
	cmd.Env = append(os.Environ(), "ROW_ADDRESS="+address, "ROW_NAME="+a.name())
	if !a.isGRPC {
		cmd.Env = append(cmd.Env, "HOME="+home) // for the logs of the C++ client
	}
	if !a.noLogin {
		cmd.Env = append(cmd.Env, "ROCKETMQ_ACCESS_KEY="+user, "ROCKETMQ_SECRET_KEY="+password)
	}
	driver := harness.StartDriver(t, cmd, a.deliver)

	a.send = func(bodies []string) error {
		return ask(driver, harness.Request{Do: "send", Topic: a.name(), Body: strings.Join(bodies, ";")})
	}
	if a.frames != nil {
		a.send = (&framesProducer{dialect: a.frames, nameServer: s.nameServer, topic: a.name()}).send
	}
	if err := ask(driver, harness.Request{Do: "push", Topic: a.name(), Group: a.name(), Filter: "*"}); err != nil {
		return err
	}
	return harness.Retry(30*time.Second, func() error { return a.send([]string{"first"}) })
}

// ask keeps a client that hangs from holding up the other rows.
func ask(driver *harness.Driver, r harness.Request) error {
	answered := make(chan error, 1)
	go func() {
		_, err := driver.Ask(r)
		answered <- err
	}()
	select {
	case err := <-answered:
		return err
	case <-time.After(patience):
		return errors.New(r.Do + ": the driver does not answer")
	}
}

func (a *application) deliver(d harness.Delivery) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if d.Fails {
		a.failed = append(a.failed, d.Body)
	} else {
		a.processed[d.Body] = true
	}
}

// singles returns sends of one message each.
func singles(prefix string) (sends [][]string) {
	for n := range messagesPerStep {
		sends = append(sends, []string{fmt.Sprint(prefix, "-", n)})
	}
	return sends
}

func (a *application) sendAllKinds() error {
	const failsOnce = "retry fails=1"
	sends := append([][]string{{failsOnce}}, singles("single")...)
	if !a.noBatch {
		sends = append(sends, []string{"batch-a", "batch-b", "batch-c"}, []string{"batch-d", "batch-e"})
	}
	if err := a.sendAndAwait(sends); err != nil {
		return err
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.failed, failsOnce) {
		return errors.New("the listener never failed")
	}
	return nil
}

// sendWithoutPause leaves the client no time to fetch a new route, which it does not need unless it takes the follower
// for the master. A second attempt is for a timeout on a busy machine.
func (a *application) sendWithoutPause() error {
	sends := singles("follower")
	for _, bodies := range sends {
		if first := a.send(bodies); first != nil && a.send(bodies) != nil {
			return first
		}
	}
	return a.await(slices.Concat(sends...))
}

// sendAndAwait repeats each send until it succeeds, and waits until the consumer has processed all.
func (a *application) sendAndAwait(sends [][]string) error {
	for _, bodies := range sends {
		if err := harness.Retry(patience, func() error { return a.send(bodies) }); err != nil {
			return err
		}
	}
	return a.await(slices.Concat(sends...))
}

func (a *application) await(bodies []string) error {
	return harness.Retry(patience, func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		missing := slices.DeleteFunc(slices.Clone(bodies), func(body string) bool { return a.processed[body] })
		if len(missing) > 0 {
			return fmt.Errorf("not processed: %q; processed: %.30q", missing, slices.Sorted(maps.Keys(a.processed)))
		}
		return nil
	})
}

func (a *application) endOfLog() []byte {
	text, _ := os.ReadFile(a.log) // without it, the failure is reported alone
	return text[max(0, len(text)-1000):]
}
