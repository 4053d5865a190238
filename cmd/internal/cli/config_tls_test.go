package cli

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/tlsport"
)

// TestAClusterThatSpeaksTLSOnly has nodes with the certificates of config init reach each other, and commands reach them.
func TestAClusterThatSpeaksTLSOnly(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	files := t.TempDir()
	run := func(code int, args ...string) string {
		t.Helper()
		r := commandtest.Run(t, args...)
		if r.Code != code {
			t.Fatalf("%v: code %d, want %d\n%s%s", args, r.Code, code, r.Stdout, r.Stderr)
		}
		return r.Stdout + r.Stderr
	}
	run(0, "config", "init", filepath.Join(files, "cluster.hcl"), "--hosts", "127.0.0.1", "--tls")
	c := commandtest.NewCluster(t, 3)
	speakTLS(t, c, strings.ReplaceAll(`
  cert_file     = "FILES/n0.pem"
  key_file      = "FILES/n0.key"
  ca_file       = "FILES/ca.pem"
  client_auth   = "require"`, "FILES", filepath.Join(files, certificatesDir)))
	send := []string{"topic", "produce", "T", "-m", "hello", "-n", c.Namesrv, "--timeout", "3s"}
	run(1, send...)
	t.Setenv("RAFTMQ_TLS_CA", filepath.Join(files, certificatesDir, "ca.pem"))
	run(1, send...) // clients need a certificate, too
	t.Setenv("RAFTMQ_TLS_CERT", filepath.Join(files, certificatesDir, "client.pem"))
	t.Setenv("RAFTMQ_TLS_KEY", filepath.Join(files, certificatesDir, "client.key"))
	run(0, send...)
	run(0, "config", "certificate", "billing", "--dir", filepath.Join(files, certificatesDir))
	t.Setenv("RAFTMQ_TLS_CERT", filepath.Join(files, certificatesDir, "billing.pem"))
	t.Setenv("RAFTMQ_TLS_KEY", filepath.Join(files, certificatesDir, "billing.key"))
	run(0, "dev", "kill", "leader", "--dir", c.Dir)
	run(0, append(send, "--timeout", "20s")...)
	if said := run(0, "topic", "consume", "T", "--from", "first", "--count", "2", "-n", c.Namesrv); strings.Count(said, "hello") != 2 {
		t.Errorf("consumed %s", said)
	}
}

// TestOneMoreCertificate is for a node, a client and the NameServers of a cluster that has an authority, also while that is replaced.
func TestOneMoreCertificate(t *testing.T) {
	dir := t.TempDir()
	files := filepath.Join(dir, certificatesDir)
	if r := raftmq(t, nil, "config", "init", filepath.Join(dir, "cluster.hcl"), "--hosts", "10.0.0.10", "--tls"); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	authority, err := os.ReadFile(filepath.Join(files, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	former, err := tlsport.NewAuthority("former", time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(files, "ca.pem"), append(former.Certificate(), authority...), 0o644); err != nil {
		t.Fatal(err)
	}
	believed := x509.NewCertPool()
	believed.AppendCertsFromPEM(authority)
	for _, tt := range []struct{ args, host, wrong string }{
		{"n3 --hosts 10.0.0.13,mq.example.com", "10.0.0.13", ""},
		{"n4 --hosts mq.example.com", "localhost", ""},
		{"billing", "", ""},
		{"n3 --hosts 10.0.0.14", "", "n3.pem exists"},
		{"ca", "", "ca.pem exists"},
		{"../n5", "", "is not a name"},
		{"n5 --hosts 10.0.0.13:10911", "", "without a port"},
		{"n5 --dir " + dir, "", "--dir"},
	} {
		args := strings.Fields("config certificate " + tt.args)
		if !strings.Contains(tt.args, "--dir") {
			args = append(args, "--dir", files)
		}
		r := raftmq(t, nil, args...)
		if (r.Code != 0) != (tt.wrong != "") || !strings.Contains(r.Stderr, tt.wrong) {
			t.Errorf("%s: %+v", tt.args, r)
		}
		if tt.wrong != "" {
			continue
		}
		pair, err := tls.LoadX509KeyPair(filepath.Join(files, args[2]+".pem"), filepath.Join(files, args[2]+".key"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: believed, DNSName: tt.host, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
			t.Errorf("%s: %v", tt.args, err)
		}
		if exists(filepath.Join(files, args[2]+".p12")) != (tt.host == "") {
			t.Errorf("%s: a client has a store for Java, a node has none", tt.args)
		}
	}
}

// speakTLS starts a cluster again that speaks TLS only, also between its nodes. settings are further lines of the tls block.
func speakTLS(t *testing.T, c *commandtest.Cluster, settings string) {
	t.Helper()
	commandtest.MustRun(t, "dev", "down", "--dir", c.Dir)
	cluster, err := os.OpenFile(filepath.Join(c.Dir, "cluster.hcl"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = fmt.Fprintf(cluster, "tls {\n  mode = \"enforcing\"\n  between_nodes = true\n%s\n}\n", settings)
	if err := errors.Join(err, cluster.Close()); err != nil {
		t.Fatal(err)
	}
	commandtest.MustRun(t, "dev", "up", "--dir", c.Dir)
}
