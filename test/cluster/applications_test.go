//go:build linux

package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
)

// integration is a Java program of test/compat that uses a framework or a client.
type integration struct {
	name  string // of its Maven profile
	class string
	file  string // of docs/clients.md
}

var (
	cloudStream = integration{"spring-cloud-stream", "CloudStream", "shop.yaml"}
	onsClient   = integration{"ons-client", "Ons", "shop.yaml"}
	java358     = integration{"java-3.5.8", "Java3", "shop.yaml"}
	java440     = integration{"java-4.4.0", "Java4", "shop.yaml"}
	java471     = integration{"java-4.7.1", "Java4", "shop.yaml"}
	// streams only consumes, and has a project of its own.
	streams = integration{"streams", "WordCount", "streams.yaml"}
)

var quickJVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto"}

// own makes a name unique among the applications of one cluster.
func (i integration) own(name string) string { return name + "-" + strings.ReplaceAll(i.name, ".", "") }

func (i integration) target() string {
	dir, _ := filepath.Abs("../compat/integrations/target/" + i.name) // it fails only without a working directory
	return dir
}

// buildIntegrations needs the network, unless Maven has already fetched everything.
func buildIntegrations() error {
	for _, i := range []integration{cloudStream, onsClient, java358, java440, java471, streams} {
		project, classes := "../compat/integrations", []string{i.class, "Application"}
		if i == streams {
			project, classes = "../compat/streams", classes[:1]
		}
		pom, jars := project+"/pom.xml", filepath.Join(i.target(), "jars")
		var sources []string
		for _, class := range classes {
			sources = append(sources, project+"/src/main/java/org/raftmq/compat/"+class+".java")
		}
		mvn := exec.Command("mvn", "-q", "-B", "-f", pom, "-P", i.name, "dependency:build-classpath", "-Dmdep.outputFile="+jars, "-Dmdep.regenerateFile")
		mvn.Env = append(os.Environ(), "MAVEN_OPTS="+strings.Join(quickJVM, " ")+" "+os.Getenv("MAVEN_OPTS"))
		if err := makeFile(jars, mvn, pom); err != nil {
			return err
		}
		classPath, err := os.ReadFile(jars)
		if err != nil {
			return err
		}
		// The Spring of Spring Cloud Stream's binder cannot read the classes of Java 25.
		options := []string{"-J" + quickJVM[0], "--release", "21", "-proc:none", "-cp", string(classPath), "-d", i.target()}
		javac := exec.Command("javac", append(options, sources...)...)
		if err := makeFile(filepath.Join(i.target(), "org/raftmq/compat", i.class+".class"), javac, append(sources, jars)...); err != nil {
			return err
		}
	}
	return nil
}

// makeFile runs cmd unless its output is newer than its inputs.
func makeFile(output string, cmd *exec.Cmd, inputs ...string) error {
	made, err := os.Stat(output)
	isNewer := func(input string) bool {
		info, err := os.Stat(input)
		return err != nil || info.ModTime().After(made.ModTime())
	}
	if err == nil && !slices.ContainsFunc(inputs, isNewer) {
		return nil
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd.Path, err, out)
	}
	return nil
}

const (
	sendInterval = 100 * time.Millisecond
	// The load after the kill lasts longer than the clients' route poll of 30 s.
	sendsBeforeKill, sendsAfterKill = 50, 400
	// probesPerRound is more than any topic has queues.
	probesPerRound = 64
	// applicationWithin ends a step that makes no progress. It allows for several route polls and retries.
	applicationWithin = 3 * time.Minute
)

// application is a running integration, and the record of its messages.
type application struct {
	integration
	ctx    context.Context
	send   func(body string) error
	probes int

	acknowledged map[string]time.Time // of the load, with the time at which the send began
	failed       int

	mu       sync.Mutex
	received map[string][]time.Time
	wrong    []string // what the application has complained of
}

var receivedLine = regexp.MustCompile(`^received (\S+)$|\(key=(\S+), value=\d+\)`)

// startApplication starts it in the test's own network namespace, from which only the test's hosts can be reached.
func startApplication(t *testing.T, i integration) *application {
	jars, err := os.ReadFile(filepath.Join(i.target(), "jars"))
	if err != nil {
		t.Fatal(err)
	}
	home, args := t.TempDir(), []string{integrationsNameServer, i.own("orders"), i.own("billing"), i.own("shop"), password}
	if i == streams {
		args = []string{integrationsNameServer, "count", i.own("orders")}
	}
	cmd := exec.CommandContext(t.Context(), "java", slices.Concat(quickJVM, []string{"-Xmx256m", "-Duser.home=" + home, "-Djava.io.tmpdir=" + home,
		"--add-opens=java.base/java.nio=ALL-UNNAMED", // for the Netty of Java 4.4.0 and 4.7.1
		"-cp", i.target() + ":" + string(jars), "org.raftmq.compat." + i.class}, args)...)
	var log strings.Builder
	cmd.Dir, cmd.Stderr, cmd.SysProcAttr = home, &log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Wait()
		if t.Failed() {
			t.Logf("%s:\n%s", i.name, &log)
		}
	})
	a := &application{integration: i, ctx: t.Context(), acknowledged: map[string]time.Time{}, received: map[string][]time.Time{}}
	answers := make(chan string, 1)
	go a.read(out, answers)
	a.send = func(body string) error {
		fmt.Fprintln(in, body) // if the program has ended, answers is closed
		if answer := <-answers; answer != "sent "+body {
			return fmt.Errorf("the answer is %q", answer)
		}
		return nil
	}
	if i == streams {
		a.send = feedStreams(t, i.own("orders"))
	}
	return a
}

// feedStreams returns a function that sends a record to the source topic of the job.
func feedStreams(t *testing.T, topic string) func(body string) error {
	c, err := client.New(client.Options{NameServers: []string{integrationsNameServer}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		stores, _ := filepath.Glob("/tmp/rocksdb/*_count_*") // Streams has no setting for this directory
		for _, store := range stores {
			os.RemoveAll(store)
		}
	})
	producer := c.NewProducer(client.ProducerOptions{RetryFor: time.Minute})
	return func(body string) error {
		_, err := producer.Send(t.Context(), &client.Message{Topic: topic, Body: []byte(body)})
		return err
	}
}

func (a *application) read(out io.Reader, answers chan<- string) {
	defer close(answers)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		line := lines.Text()
		if strings.HasPrefix(line, "sent ") || strings.HasPrefix(line, "failed ") {
			answers <- line
			continue
		}
		a.mu.Lock()
		if m := receivedLine.FindStringSubmatch(line); m != nil {
			a.received[m[1]+m[2]] = append(a.received[m[1]+m[2]], time.Now())
		} else if strings.HasPrefix(line, "wrong ") {
			a.wrong = append(a.wrong, line)
		}
		a.mu.Unlock()
	}
}

// missing returns those of the bodies that have not been received.
func (a *application) missing(bodies []string) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(bodies), func(body string) bool { return len(a.received[body]) > 0 })
}

func (a *application) awaitAll(within time.Duration, bodies []string) error {
	ctx, cancel := context.WithTimeout(a.ctx, within)
	defer cancel()
	return poll(ctx, func() error {
		if missing := a.missing(bodies); len(missing) > 0 {
			return fmt.Errorf("%s has not received %d of %d messages, such as %s", a.name, len(missing), len(bodies), missing[0])
		}
		return nil
	})
}

// warmUp sends rounds of probes until a whole round is received, which shows that every queue is consumed.
func (a *application) warmUp() error {
	ctx, cancel := context.WithTimeout(a.ctx, applicationWithin)
	defer cancel()
	return poll(ctx, func() error {
		var round []string
		for range probesPerRound {
			a.probes++
			body := fmt.Sprint(a.probes, "-probe")
			if err := a.send(body); err != nil {
				return fmt.Errorf("%s: %w", a.name, err)
			}
			round = append(round, body)
		}
		return a.awaitAll(10*time.Second, round)
	})
}

// load sends at a steady rate, and calls kill on the way. Every fiftieth message fails at its first delivery.
func (a *application) load(kill func()) error {
	tick := time.NewTicker(sendInterval)
	defer tick.Stop()
	for n := range sendsBeforeKill + sendsAfterKill {
		if n == sendsBeforeKill {
			kill()
		}
		<-tick.C
		body, began := fmt.Sprint("message-", n), time.Now()
		if n%50 == 1 {
			body += "-retry"
		}
		if a.send(body) == nil {
			a.acknowledged[body] = began
		} else {
			a.failed++
		}
	}
	if len(a.acknowledged) < sendsAfterKill/2 {
		return fmt.Errorf("%s: only %d sends were acknowledged", a.name, len(a.acknowledged))
	}
	return nil
}

// drain waits until the application has recovered, and has received every acknowledged message. Streams is excused from
// the latter, because it skips a record when it cannot send it to its shuffle topic. Two rounds of probes show that it
// is through both topics.
func (a *application) drain() error {
	err := a.warmUp()
	if err == nil && a.integration == streams {
		return a.warmUp()
	}
	if err == nil {
		err = a.awaitAll(applicationWithin, slices.Collect(maps.Keys(a.acknowledged)))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.wrong) > 0 {
		return fmt.Errorf("%s: %v", a.name, a.wrong)
	}
	return err
}

// summary returns the cells of a table. The delay leaves out the messages that are meant to wait.
func (a *application) summary() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	var missing, duplicates int
	var delay time.Duration
	for body, began := range a.acknowledged {
		times := a.received[body]
		if len(times) == 0 {
			missing++
			continue
		}
		duplicates += len(times) - 1
		scheduled := a.integration == onsClient && strings.HasSuffix(body, "5")
		if !scheduled && !strings.HasSuffix(body, "retry") {
			delay = max(delay, times[0].Sub(began))
		}
	}
	return fmt.Sprintf("%d | %d | %d | %d | %.1f s", len(a.acknowledged), a.failed, missing, duplicates, delay.Seconds())
}
