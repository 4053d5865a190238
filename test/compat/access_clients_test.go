package compat

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// accessClient is a stock client that does as users what the test asks for, one thing after the other.
type accessClient struct {
	t    *testing.T
	name string
	tls  bool // else plain text
	home string
	ask  func(words ...string) string // returns what the client said
}

// accessClients are the Go client, and those that COMPAT_CLIENTS names as scripts/compat-pair.sh does: "java-4.9.8
// java-5.5.1 spring-2.3.6 node". Those for Go and Node know no TLS; Spring's is the Java client again, so it speaks
// nothing else. The C++ client runs in TestFeaturesWithCredentials only.
func accessClients() (all []*accessClient) {
	all = append(all, &accessClient{name: "go"})
	for _, name := range strings.Fields(os.Getenv("COMPAT_CLIENTS")) {
		if name == "node" || strings.HasPrefix(name, "java-") {
			all = append(all, &accessClient{name: name})
		}
		if name != "node" && name != "cpp" {
			all = append(all, &accessClient{name: name, tls: true})
		}
	}
	return all
}

// reserveAccessClients builds the clients and waits until their JVMs may run.
func reserveAccessClients(t *testing.T, clients []*accessClient) {
	t.Helper()
	jvms := 0
	for _, a := range clients {
		if a.name != "go" {
			requireClient(t, a.name)
			jvms++
		}
	}
	reserveJVMs(t, jvms)
}

func (a *accessClient) String() string {
	if a.tls {
		return a.name + " with TLS"
	}
	return a.name
}

// does reports whether the client has what a row of a table needs: Spring's listeners write refusals into their log
// only.
func (a *accessClient) does(verb string) bool {
	switch verb {
	case "pull":
		return !strings.HasPrefix(a.name, "spring-")
	case "mqadmin", "dashboard":
		return strings.HasPrefix(a.name, "java-")
	}
	return true
}

// shows is what the client makes of what the broker says. Node's keeps some reasons to itself; the broker's log has
// them.
func (a *accessClient) shows(verb, says string) string {
	switch {
	case a.name == "node" && verb == "send" && says != "SEND_OK":
		return "still failed"
	case a.name == "node" && strings.Contains(says, "Topic:"): // of a heartbeat that was refused
		return "no consumer for this group"
	}
	return says
}

// want checks what the client says to something that it does as a user.
func (a *accessClient) want(says, verb string, who login, words ...string) {
	a.t.Helper()
	line := append([]string{verb}, words...)
	if verb != "mqadmin" && verb != "end" {
		line = append([]string{verb, who.user, who.password}, words...)
	}
	var said string
	_ = poll(a.t.Context(), catchUp, func() error { // the check below reports the last timeout
		// mqadmin has no setting for its timeout of 5 s. A command that was not answered says nothing about the user's
		// rights.
		if said = a.ask(line...); verb == "mqadmin" && strings.Contains(said, "RemotingTimeoutException") {
			return errors.New(said)
		}
		return nil
	})
	if !strings.Contains(said, says) {
		a.t.Errorf("%v, %s as %q: %s\nwant %s", a, strings.Join(append([]string{verb}, words...), " "), who.user, said, says)
	}
}

// toolsUser writes the user of mqadmin.
func (a *accessClient) toolsUser(who login) {
	if err := who.writeToolsFiles(a.home); err != nil {
		a.t.Error(err)
	}
}

// start starts the process of the client.
func (a *accessClient) start(t *testing.T, c *ownCluster) {
	a.t, a.home = t, t.TempDir()
	if a.name == "go" {
		a.ask = (&goAccess{t: t, cluster: &c.cluster}).ask
		return
	}
	options := []string{"-Drocketmq.home.dir=" + a.home}
	if a.tls {
		options = append(options, "-Dtls.enable=true", "-Dtls.test.mode.enable=false", "-Dtls.client.authServer=true",
			"-Dtls.client.trustCertPath="+filepath.Join(c.certificates, "ca.pem"))
	}
	if strings.HasPrefix(a.name, "spring-") { // as docs/clients.md says for Netty 4.2
		options = append(options, "-Dio.netty.handler.ssl.defaultEndpointVerificationAlgorithm=NONE")
	}
	process := exec.CommandContext(t.Context(), compatPair, a.name, c.namesrvList(), "access")
	process.Env = append(os.Environ(), "JAVA_OPTS="+strings.Join(options, " "))
	var why strings.Builder
	process.Stderr = &why
	in, err := process.StdinPipe()
	if err != nil {
		t.Error(err)
	}
	out, err := process.StdoutPipe()
	if err != nil {
		t.Error(err)
	}
	if err := process.Start(); err != nil {
		t.Error(err)
	}
	t.Cleanup(func() {
		_ = in.Close() // it ends then
		_ = process.Wait()
	})
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 8<<20)
	a.ask = func(words ...string) (said string) {
		if _, err := io.WriteString(in, strings.Join(words, "\t")+"\n"); err != nil {
			return err.Error()
		}
		if !lines.Scan() {
			return "the process ended: " + why.String()
		}
		if err := json.Unmarshal(lines.Bytes(), &said); err != nil {
			return fmt.Sprintf("%v in %q", err, lines.Bytes())
		}
		return said
	}
}

var compatPair = filepath.Join("..", "..", "scripts", "compat-pair.sh")
