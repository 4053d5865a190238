package tlsport

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"strings"
	"testing"
	"time"
)

// serve accepts with a certificate, and returns what it said of clients.
func serve(t *testing.T, f Files, client tls.ClientAuthType) (address string, refused chan error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	refused = make(chan error, 10)
	port := Listen(ln, Enforcing, load(t, f, nil).Server(client), func(_ net.Addr, err error) { refused <- err })
	t.Cleanup(func() { port.Close() })
	go func() {
		for {
			conn, err := port.Accept()
			if err != nil {
				return
			}
			t.Cleanup(func() { conn.Close() })
		}
	}()
	return ln.Addr().String(), refused
}

// Whoever connects is told which certificate is wrong, why, and since when.
func TestErrorsNameTheCertificate(t *testing.T) {
	a, another := newIssuer(t), newIssuer(t)
	hour := time.Now().Add(time.Hour)
	good := a.issue(t.TempDir(), "good", hour)
	old := a.issue(t.TempDir(), "old", time.Now().Add(-time.Minute))
	elsewhere := a.issueFor(t.TempDir(), "elsewhere", hour, "10.0.0.9", "broker.example")
	foreign := another.issue(t.TempDir(), "foreign", hour)
	for _, c := range []struct {
		name           string
		server, client Files
		want           []string
	}{
		{"expired", old, good, []string{"certificate of 127.0.0.1:", "(old) expired on 20"}},
		{"another host", elsewhere, good, []string{"is for broker.example, 10.0.0.9, not for 127.0.0.1"}},
		{"another authority", foreign, good, []string{`is signed by "authority", which ` + good.CA + " does not trust"}},
		{"the client's own expired", good, old, []string{"certificate " + old.Certificate + " expired on 20"}},
	} {
		address, refused := serve(t, c.server, tls.RequireAndVerifyClientCert)
		conn, err := load(t, c.client, nil).Dial(context.Background(), address)
		if err == nil {
			conn.Close()
			t.Errorf("%s: it connects", c.name)
			continue
		}
		for _, want := range c.want {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", c.name, err, want)
			}
		}
		if c.client == old {
			continue // it went away before it said anything
		}
		if why := <-refused; !strings.Contains(why.Error(), "tls") {
			t.Errorf("%s: the server says %v", c.name, why)
		}
	}
}

func TestFaultsOfACertificate(t *testing.T) {
	f := newIssuer(t).issue(t.TempDir(), "node", time.Now().Add(time.Hour))
	leaf := load(t, f, nil).held.certificate.Leaf
	for _, c := range []struct {
		now   time.Time
		hosts []string
		want  string // "": nothing is wrong
	}{
		{time.Now(), []string{"127.0.0.1"}, ""},
		{leaf.NotAfter.Add(time.Second), nil, "node.pem expired on " + leaf.NotAfter.UTC().Format(time.RFC3339)},
		{leaf.NotBefore.Add(-time.Second), nil, "node.pem is not valid before " + leaf.NotBefore.UTC().Format(time.RFC3339)},
		{time.Now(), []string{"127.0.0.1", "10.0.0.1"}, "node.pem is for 127.0.0.1, not for 10.0.0.1"},
	} {
		got := ""
		if err := faultOf("node.pem", leaf, c.now, c.hosts); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

// A certificate that clients would refuse does not take the place of a good one: it may have been copied by mistake.
func TestOldCertificatesReplaceNoGoodOne(t *testing.T) {
	dir, a := t.TempDir(), newIssuer(t)
	told := make(chan error, 10)
	c := load(t, a.issue(dir, "good", time.Now().Add(time.Hour)), func(err error) { told <- err })
	a.issue(dir, "old", time.Now().Add(-time.Minute))
	c.looked = time.Time{}
	if name := c.now().certificate.Leaf.Subject.CommonName; name != "good" {
		t.Errorf("%s is shown", name)
	}
	if err := <-told; err == nil || !strings.Contains(err.Error(), "node.pem expired on 20") {
		t.Errorf("told %v", err)
	}
	if err := os.Remove(c.files.Key); err != nil {
		t.Fatal(err)
	}
	c.looked = time.Time{}
	c.now()
	if !strings.Contains((<-told).Error(), "node.key") {
		t.Error("a file that is gone is not named")
	}
}

func TestExpiryFollowsTheFiles(t *testing.T) {
	a, dir := newIssuer(t), t.TempDir()
	soon, endOfCA := time.Now().Add(10*time.Minute).Truncate(time.Second), a.authority.certificate.NotAfter
	c := load(t, a.issue(dir, "node", soon), func(error) {})
	if got := c.Expiry(); !got.Equal(soon) {
		t.Errorf("the first certificate expires at %v, want %v", got, soon)
	}
	a.issue(dir, "node", endOfCA.Add(time.Hour))
	c.looked, c.stamps = time.Time{}, [3]stamp{}
	if got := c.Expiry(); !got.Equal(endOfCA) {
		t.Errorf("its replacement expires at %v, want that of the CA, %v", got, endOfCA)
	}
}
