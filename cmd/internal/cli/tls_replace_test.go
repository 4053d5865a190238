package cli

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/node/tlsport"
	"github.com/raftmq/raftmq/test/harness"
)

// certificates are the files of all nodes and clients of a test.
type certificates struct {
	t   *testing.T
	dir string
}

func (c *certificates) file(name string) string { return filepath.Join(c.dir, name) }

func (c *certificates) authority(name string) *tlsport.Authority {
	a, err := tlsport.NewAuthority(name, time.Now().Add(time.Hour))
	if err != nil {
		c.t.Fatal(err)
	}
	return a
}

// write replaces a file as an administrator does who copies another one over it.
func (c *certificates) write(name string, text []byte) {
	if err := os.WriteFile(c.file(name), text, 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// issue gives the nodes a certificate with a name.
func (c *certificates) issue(by *tlsport.Authority, name string, until time.Time) {
	one, err := by.Issue(name, []string{"127.0.0.1"}, until)
	if err != nil {
		c.t.Fatal(err)
	}
	key, err := one.Key()
	if err != nil {
		c.t.Fatal(err)
	}
	c.write("node.key", key)
	c.write("node.pem", one.Certificate())
}

// shown is the name in the certificate of a port.
func shown(t *testing.T, address string) (name string) {
	look := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error { //nolint:gosec // it looks only
		name = s.PeerCertificates[0].Subject.CommonName
		return nil
	}}
	conn, err := tls.Dial("tcp", address, look)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	return name
}

// load sends, over a connection that stays and over new ones.
type load struct {
	sent, failed atomic.Int64
	believes     atomic.Int64 // how often the files were read again that say whom to believe
	last         atomic.Value // the error of a send
	over         atomic.Bool
	running      sync.WaitGroup
}

func startLoad(t *testing.T, namesrv string, files *certificates) *load {
	l := &load{}
	t.Cleanup(l.end)
	authorities, err := tlsport.Load(tlsport.Files{CA: files.file("ca.pem")}, nil, func(err error) {
		if err == nil {
			l.believes.Add(1)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	connect := func() *client.Client {
		c, err := client.New(client.Options{NameServers: []string{namesrv}, Dial: authorities.Dial, Timeout: harness.Patience})
		if err != nil {
			t.Error(err)
		}
		return c
	}
	send := func(c *client.Client) {
		if _, err := c.NewProducer(client.ProducerOptions{Retries: -1}).Send(t.Context(), &client.Message{Topic: "T", Body: []byte("x")}); err != nil {
			l.failed.Add(1)
			l.last.Store(err.Error())
		}
		l.sent.Add(1)
	}
	l.running.Go(func() {
		c := connect()
		defer c.Close()
		for !l.over.Load() {
			send(c)
		}
	})
	l.running.Go(func() {
		for !l.over.Load() {
			c := connect()
			send(c)
			c.Close()
		}
	})
	return l
}

func (l *load) end() {
	l.over.Store(true)
	l.running.Wait()
}

// TestCertificatesAreReplacedUnderLoad replaces the files of all nodes while clients send: first the certificate, then
// the authority, too.
func TestCertificatesAreReplacedUnderLoad(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	files := &certificates{t, t.TempDir()}
	old, next, hour := files.authority("old"), files.authority("next"), time.Now().Add(time.Hour)
	files.write("ca.pem", old.Certificate())
	files.issue(old, "first", hour)
	c := commandtest.CreateCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout}) // an election would fail sends
	speakTLS(t, c, fmt.Sprintf("cert_file = %q\nkey_file = %q\nca_file = %q", files.file("node.pem"), files.file("node.key"), files.file("ca.pem")))
	t.Setenv("RAFTMQ_TLS_CA", files.file("ca.pem"))
	c.MustClient("topic", "create", "T")

	ports := portsOf(t, c)
	l := startLoad(t, c.Namesrv, files)
	moved := func(to string) {
		t.Helper()
		for _, port := range ports {
			harness.Eventually(t, port+" shows "+to, func() bool { return shown(t, port) == to })
		}
		before := l.sent.Load()
		harness.Eventually(t, "sends go on", func() bool { return l.sent.Load() > before+20 })
	}
	moved("first")
	files.issue(old, "second", hour)
	moved("second")
	read := said(c, "new certificate: ")
	files.write("ca.pem", append(old.Certificate(), next.Certificate()...))
	harness.Eventually(t, "all have read whom to believe", func() bool {
		for _, port := range ports {
			shown(t, port)
		}
		return said(c, "new certificate: ") >= read+len(ports) && l.believes.Load() > 0
	})
	files.issue(next, "third", hour)
	moved("third")
	files.issue(next, "expired", time.Now().Add(-time.Minute))
	harness.Eventually(t, "the log says what is wrong", func() bool {
		return shown(t, ports[0]) == "third" && said(c, "node.pem expired on 20") > 0
	})
	moved("third")
	l.end()
	if l.failed.Load() > 0 {
		t.Errorf("%d of %d sends failed: %v", l.failed.Load(), l.sent.Load(), l.last.Load())
	}

	files.issue(next, "fourth", hour)
	c.Kill("leader") // the others reach each other anew
	c.MustClient("topic", "produce", "T", "-m", "x", "--timeout", harness.Patience.String())
	files.write("before.pem", old.Certificate())
	t.Setenv("RAFTMQ_TLS_CA", files.file("before.pem"))
	if r := c.Client("topic", "produce", "T", "-m", "x", "--timeout", "3s"); r.Code == 0 ||
		!strings.Contains(r.Stderr, "which "+files.file("before.pem")+" does not trust") {
		t.Errorf("code %d %s", r.Code, r.Stderr)
	}
}

// said counts the lines in the logs of all processes that have a text.
func said(c *harness.Cluster, text string) (lines int) {
	logs, _ := filepath.Glob(filepath.Join(c.Dir, "log", "*.log"))
	for _, file := range logs {
		log, _ := os.ReadFile(file)
		lines += strings.Count(string(log), text)
	}
	return lines
}

// portsOf has one port of each process.
func portsOf(t *testing.T, c *harness.Cluster) []string {
	t.Helper()
	var status struct {
		Nodes []struct{ Client string }
	}
	if err := json.Unmarshal([]byte(harness.MustRun(t, "dev", "status", "-o", "json", "--dir", c.Dir)), &status); err != nil {
		t.Fatal(err)
	}
	ports := []string{c.Namesrv}
	for _, n := range status.Nodes {
		ports = append(ports, n.Client)
	}
	return ports
}
