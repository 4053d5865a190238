package compat

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// login is a user with its password. The zero login sends no credentials.
type login struct{ user, password string }

func (l login) credentials() primitive.Credentials {
	return primitive.Credentials{AccessKey: l.user, SecretKey: l.password}
}

// variables returns the environment variables with a prefix that name the user and its password.
func (l login) variables(prefix string) []string {
	return []string{prefix + "_ACCESS_KEY=" + l.user, prefix + "_SECRET_KEY=" + l.password}
}

// writeToolsFiles writes the configuration of RocketMQ's mqadmin for this user below a home directory.
func (l login) writeToolsFiles(home string) error {
	text := ""
	if l != nobody {
		text = fmt.Sprintf("accessKey: %s\nsecretKey: %s\n", l.user, l.password)
	}
	conf := filepath.Join(home, "conf")
	return errors.Join(os.MkdirAll(conf, 0o755), os.WriteFile(filepath.Join(conf, "tools.yml"), []byte(text), 0o600),
		os.WriteFile(filepath.Join(conf, "logback_tools.xml"), []byte("<configuration/>"), 0o644))
}

// users are those whose credentials the clients of a cluster send. All are zero while authentication is off.
type users struct {
	publisher  login // of producers
	subscriber login // of consumers
	operator   login // of commands
}

// environment returns the environment of a process whose clients act as these users: a Java program (Users.java), or
// this suite with NAMESRV_ADDR.
func (u users) environment() []string {
	return slices.Concat(os.Environ(), u.publisher.variables("COMPAT_PUBLISHER"), u.subscriber.variables("COMPAT_SUBSCRIBER"), u.operator.variables("ROCKETMQ"))
}

func usersFromEnvironment() users {
	read := func(prefix string) login {
		return login{os.Getenv(prefix + "_ACCESS_KEY"), os.Getenv(prefix + "_SECRET_KEY")}
	}
	return users{publisher: read("COMPAT_PUBLISHER"), subscriber: read("COMPAT_SUBSCRIBER"), operator: read("ROCKETMQ")}
}

// both is the user of the drivers that send and consume with one login.
var both = login{"both", "both-secret"}

const testTopics, testGroups = " Topic:Test* Topic:java_* Topic:tenant-1%java_*", " Group:Test* Group:java_* Group:tenant-1%java_*" // see unique, Cluster.java

// leastRights are the arguments of "acl allow" for the users of the tests.
var leastRights = []string{
	"publisher pub Topic:RMQ_SYS_TRACE_TOPIC" + testTopics,
	"subscriber sub" + testTopics + testGroups,
	"subscriber pub Topic:RMQ_SYS_TRACE_TOPIC Topic:DefaultCluster_REPLY_TOPIC",
	"subscriber pub Topic:rmq_sys_TRACE_DATA_DefaultRegion", // the trace topic of the C++ client
	"both pub,sub" + testTopics + testGroups,
}

// requireCredentials turns authentication and authorization on. Producers and consumers get different users, each with
// the fewest rights that it needs. The test fails if a broker refuses any request: clients do not report the refusal of
// what they do in the background, such as a heartbeat or a trace.
func (c *ownCluster) requireCredentials() {
	c.t.Helper()
	c.users = users{publisher: login{"publisher", "publisher-secret"}, subscriber: login{"subscriber", "subscriber-secret"}, operator: operator}
	for _, l := range []login{c.operator, c.publisher, c.subscriber, both} {
		file := filepath.Join(c.t.TempDir(), l.user)
		if err := os.WriteFile(file, []byte(l.password), 0o600); err != nil {
			c.t.Fatal(err)
		}
		c.raftmq("user", "create", l.user, fmt.Sprint("--super=", l == c.operator), "--password-file", file, "-n", c.namesrvList(), "--timeout", settle.String())
	}
	for _, rule := range leastRights {
		c.raftmq(strings.Fields("acl allow " + rule + " -n " + c.namesrvList() + " --timeout " + settle.String())...)
	}
	c.raftmq("acl", "on", "--yes", "--dir", c.dir)
	c.t.Cleanup(c.checkRefusals)
}

// checkRefusals reports the requests that the running members have refused. A member forgets them when it is killed.
func (c *ownCluster) checkRefusals() {
	c.t.Helper()
	out, err := runRaftmqAs(context.Background(), c.operator, "acl", "check", "-o", "json", "--dir", c.dir)
	var report struct{ Requests []json.RawMessage }
	start := max(0, strings.Index(out, "{")) // behind the warnings about dead members
	if decodeErr := json.NewDecoder(strings.NewReader(out[start:])).Decode(&report); decodeErr != nil {
		c.t.Errorf("acl check: %v, %v", err, decodeErr)
	}
	for _, refusal := range report.Requests {
		c.t.Errorf("a request was refused: %s", refusal)
	}
}

// javaEnvironment returns the environment of a Java program that runs cases on this cluster.
func (c *cluster) javaEnvironment(t *testing.T) []string {
	t.Helper()
	if c.operator == nobody {
		return c.environment()
	}
	home := t.TempDir()
	binary, err := program()
	if err := errors.Join(err, c.operator.writeToolsFiles(home)); err != nil {
		t.Fatal(err)
	}
	return append(c.environment(), "TEST_BINARY="+binary, "JAVA_OPTS="+os.Getenv("JAVA_OPTS")+" -Drocketmq.home.dir="+home)
}
