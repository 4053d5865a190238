package v5

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"
)

// clients are those with a driver.
var clients = []string{"go", "java", "node", "python"}

// o are the fields of a request.
type o map[string]any

type message struct {
	Ref        int               `json:"ref"`
	At         int64             `json:"at"` // ms since 1970
	Group      string            `json:"group"`
	Topic      string            `json:"topic"`
	ID         string            `json:"id"`
	Body       string            `json:"body"`
	Tag        string            `json:"tag"`
	Keys       []string          `json:"keys"`
	Lane       string            `json:"lane"`
	Priority   int               `json:"priority"` // the Go client does not show it
	Lite       string            `json:"lite"`
	Fails      bool              `json:"fails"` // the listener of a push consumer reports a failure
	Attempt    int               `json:"attempt"`
	Properties map[string]string `json:"properties"`
}

type answer struct {
	N      int       `json:"n"`
	Error  string    `json:"error"`
	ID     string    `json:"id"`
	Handle string    `json:"handle"`
	Got    []message `json:"got"`
}

// driver is the process of a client.
type driver struct {
	client  string
	typed   bool // its server takes a topic that does not say which messages it takes for one of ordinary messages
	process *exec.Cmd
	in      io.WriteCloser
	ended   chan struct{}

	mu     sync.Mutex
	sent   int
	asked  map[int]chan answer
	pushed []message
}

const scripts = "../../../scripts/compat-v5.sh"

// requestTimeout replaces the clients' default of 3 s. A client that gives up on a slow machine sends again and may
// store a message twice, which the tests could not tell from a fault of the brokers.
var requestTimeout = flag.Duration("request-timeout", time.Minute, "request timeout of the clients in whole seconds; their own default is 3s")

// builds has a function for each client that builds its driver on the first call.
var builds = map[string]func() error{}

// shared has a function for each client that starts, on the first call, the driver that the tests of the group share.
var shared = map[string]func() (*driver, error){}

// running are the shared drivers that were started.
var running struct {
	sync.Mutex
	drivers []*driver
}

func init() {
	for _, client := range append([]string{"rust", oldJava, "junit", "pytest", peerProxyJars}, clients...) {
		builds[client] = sync.OnceValue(func() error {
			if out, err := exec.Command(scripts, client, "build").CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
		shared[client] = sync.OnceValues(func() (*driver, error) {
			d, err := startDriver(client, cluster.endpoint, application.ifAuthenticated())
			if err == nil {
				running.Lock()
				defer running.Unlock()
				running.drivers = append(running.drivers, d)
			}
			return d, err
		})
	}
}

func killSharedDrivers() {
	for _, d := range running.drivers {
		d.kill()
	}
}

// build builds the driver of a client, or ends the test if this machine cannot.
func build(t *testing.T, client string) {
	t.Helper()
	err := builds[client]()
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 3 {
		missing(t, err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// driverOf returns the shared driver of a client.
func driverOf(t *testing.T, client string) *driver {
	t.Helper()
	build(t, client)
	d, err := shared[client]()
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// ownDriver starts a driver for another endpoint, with further environment variables. The caller stops or kills it.
func ownDriver(t *testing.T, client, endpoint string, as login, variables ...string) *driver {
	t.Helper()
	build(t, client)
	d, err := startDriver(client, endpoint, as, variables...)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func startDriver(client, endpoint string, as login, variables ...string) (*driver, error) {
	d := &driver{client: client, asked: map[int]chan answer{}, process: exec.Command(scripts, client, endpoint), ended: make(chan struct{})}
	d.process.Env = append(as.environment(), "TZ="+zoneOf(client), fmt.Sprintf("REQUEST_TIMEOUT=%.0f", requestTimeout.Seconds()))
	d.process.Env = append(d.process.Env, variables...)
	d.process.Stderr = os.Stderr
	var err error
	if d.in, err = d.process.StdinPipe(); err != nil {
		return nil, err
	}
	lines, err := d.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := d.process.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(d.ended)
		d.read(lines)
	}()
	return d, nil
}

// stop shuts the clients down as an application would. Push consumers wait for their long polls first, for up to 20 s.
func (d *driver) stop() {
	d.in.Close()
	select {
	case <-d.ended:
	case <-time.After(30 * time.Second):
		fmt.Printf("the driver of the %s client does not end\n", d.client)
	}
	d.kill()
}

// kill ends the driver at once.
func (d *driver) kill() {
	_ = d.process.Process.Kill()
	<-d.ended
	_ = d.process.Wait()
}

func (d *driver) read(lines io.Reader) {
	for in := json.NewDecoder(bufio.NewReader(lines)); ; {
		var a answer
		if err := in.Decode(&a); err != nil {
			break
		}
		d.mu.Lock()
		if a.N == 0 {
			d.pushed = append(d.pushed, a.Got...)
		} else {
			d.asked[a.N] <- a
			delete(d.asked, a.N)
		}
		d.mu.Unlock()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, waits := range d.asked {
		waits <- answer{Error: "the driver has ended"}
	}
	clear(d.asked)
}

// topic creates one that takes messages of a type, of any without.
func (d *driver) topic(t *testing.T, queues int, messages ...string) string {
	t.Helper()
	if !d.typed {
		return cluster.topic(t, queues)
	}
	// RocketMQ's proxy has its own short timeout, after which the client sends again. It is a 4.x client of the brokers,
	// so it needs a window.
	name := cluster.topic(t, queues, "--dedup-window", "10m")
	cluster.takes(t, name, append(messages, "MIXED")[0])
	return name
}

// ask sends a request and waits for its answer.
func (d *driver) ask(do string, fields o) (answer, error) {
	d.mu.Lock()
	d.sent++
	request := o{"n": d.sent, "do": do}
	for name, value := range fields {
		request[name] = value
	}
	line, err := json.Marshal(request)
	if err != nil {
		panic(err)
	}
	waits := make(chan answer, 1)
	d.asked[d.sent] = waits
	_, err = d.in.Write(append(line, '\n'))
	d.mu.Unlock()
	if err != nil {
		return answer{}, err
	}
	select {
	case a := <-waits:
		if a.Error != "" {
			return a, errors.New(a.Error)
		}
		return a, nil
	case <-time.After(settle):
		return answer{}, errors.New("no answer")
	}
}

// must is ask for what has to work.
func (d *driver) must(t *testing.T, do string, fields o) answer {
	t.Helper()
	a, err := d.ask(do, fields)
	if err != nil {
		t.Fatalf("%s client, %s %v: %v", d.client, do, fields, err)
	}
	return a
}

// got returns what the push consumers of a group were given.
func (d *driver) got(group string) (messages []message) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range d.pushed {
		if m.Group == group {
			messages = append(messages, m)
		}
	}
	return messages
}

// bodies are those of messages, sorted.
func bodies(messages []message) []string {
	all := make([]string, len(messages))
	for i, m := range messages {
		all[i] = m.Body
	}
	slices.Sort(all)
	return all
}
