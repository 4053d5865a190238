package v5

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const examplesDir = "../../../examples"

// example is a directory below examples/ with a producer and a consumer.
type example struct {
	name string
	// compile builds the programs in source into out, with the libraries that the compatibility tests have fetched. It
	// returns their command lines.
	compile func(t *testing.T, source, out string) (producer, consumer []string)
}

var examples = []example{
	{"go", compileGo},
	{"go-grpc", compileGo},
	{"java", func(t *testing.T, source, out string) (producer, consumer []string) {
		return compileJava(t, source, out, remotingJars(t, "5.5.1"), "example.OrderProducer", "example.OrderConsumer")
	}},
	{"java-grpc", func(t *testing.T, source, out string) (producer, consumer []string) {
		build(t, "java")
		return compileJava(t, source, out, "target/java/lib/*", "example.OrderProducer", "example.OrderConsumer")
	}},
	{"spring", func(t *testing.T, source, out string) (producer, consumer []string) {
		return compileJava(t, source, out, remotingJars(t, "spring-2.3.6"), "example.producer.OrderProducer", "example.consumer.OrderConsumer")
	}},
	{"python-grpc", func(t *testing.T, source, _ string) (producer, consumer []string) {
		build(t, "python")
		python := func(script string) []string {
			return []string{"env", "PYTHONPATH=target/python/lib", "python3", filepath.Join(source, script)}
		}
		return python("producer.py"), python("consumer.py")
	}},
}

// TestExamples runs each producer of the manual against a new server, and then the consumer, which must receive the
// message. The examples run one after the other because they all use the same topic and consumer group.
func TestExamples(t *testing.T) {
	t.Parallel()
	entries, err := os.ReadDir(examplesDir)
	if err != nil {
		t.Fatal(err)
	}
	// README.md is the only file, and scripts/docker.sh runs the two Compose files.
	if dirs, tested := len(entries)-3, len(examples)+len(fixtures); dirs != tested {
		t.Errorf("%s has %d directories to run, but the tests run %d", examplesDir, dirs, tested)
	}
	for _, e := range examples {
		t.Run(e.name, func(t *testing.T) {
			out := t.TempDir()
			producer, consumer := e.compile(t, filepath.Join(examplesDir, e.name), out)
			port := cluster.ports + examplesOffset
			namesrv := serveSingleNode(t, port)
			cluster.must(t, "topic", "create", "orders", "-n", namesrv, "--timeout", settle.String())
			env := append(os.Environ(), "NAMESRV_ADDR="+namesrv, "ROCKETMQ_ENDPOINT="+loopback(port), "HOME="+out) // the clients log below HOME

			// The examples keep the clients' timeout of 3 s, which a busy machine can exceed.
			eventually(t, func() error { return runUntil(t, env, producer, "sent ", false) })
			eventually(t, func() error { return runUntil(t, env, consumer, "received order 1017\n", true) })
		})
	}
}

// runUntil runs a program that must print want. An endless program is killed at that point; any other must also exit
// with status 0.
func runUntil(t *testing.T, env, args []string, want string, endless bool) error {
	ctx, cancel := context.WithTimeout(t.Context(), settle)
	defer cancel()
	output := &watchedOutput{want: want, seen: func() {}}
	if endless {
		output.seen = cancel
	}
	command := exec.CommandContext(ctx, args[0], args[1:]...)
	command.Env, command.Stdout, command.Stderr = env, output, output
	err := command.Run()
	if strings.Contains(output.text.String(), want) && (endless || err == nil) {
		return nil
	}
	err = fmt.Errorf("%q must print %q and not fail; it ended with %v after:\n%s", args, want, err, &output.text)
	t.Log(err)
	return err
}

// watchedOutput collects the output of a program, and calls seen once it contains want.
type watchedOutput struct {
	want string
	seen func()
	text strings.Builder
}

func (w *watchedOutput) Write(p []byte) (int, error) {
	w.text.Write(p)
	if strings.Contains(w.text.String(), w.want) {
		w.seen()
	}
	return len(p), nil
}

func compileGo(t *testing.T, source, out string) (producer, consumer []string) {
	mustCompile(t, "go", "build", "-C", source, "-o", out, "./...")
	return []string{filepath.Join(out, "producer")}, []string{filepath.Join(out, "consumer")}
}

// compileJava calls javac directly, which saves a start of Maven. TestExamplesUseTheTestedClients in internal/lint
// checks the versions in the pom.xml.
func compileJava(t *testing.T, source, out, jars, producerClass, consumerClass string) (producer, consumer []string) {
	sources := filepath.Join(source, "src/main/java")
	args := []string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-cp", jars, "-d", out}
	for _, pattern := range []string{"example/*.java", "example/*/*.java"} {
		files, _ := filepath.Glob(filepath.Join(sources, pattern)) // the patterns are valid
		args = append(args, files...)
	}
	mustCompile(t, "javac", args...)
	classPath := strings.Join([]string{out, filepath.Join(source, "src/main/resources"), jars}, ":")
	java := func(class string) []string {
		return []string{"java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.home=" + out, "-cp", classPath, class}
	}
	return java(producerClass), java(consumerClass)
}

func mustCompile(t *testing.T, compiler string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), compiler, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", compiler, args, err, out)
	}
}

// remotingJars returns the class path of a client of test/compat/java.
func remotingJars(t *testing.T, version string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "../../../scripts/compat-java.sh", version, "build").CombinedOutput()
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 3 {
		missing(t, fmt.Errorf("%w: %s", err, out))
	}
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join("../java/target", version, "lib/*")
}
