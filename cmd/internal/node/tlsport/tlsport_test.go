package tlsport

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// issuer writes certificates.
type issuer struct {
	t         *testing.T
	authority *Authority
}

func newIssuer(t *testing.T) *issuer {
	a, err := NewAuthority("authority", time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	return &issuer{t, a}
}

func (i *issuer) issue(dir, name string, until time.Time) Files {
	return i.issueFor(dir, name, until, "127.0.0.1")
}

func (i *issuer) issueFor(dir, name string, until time.Time, hosts ...string) Files {
	one, err := i.authority.Issue(name, hosts, until)
	if err != nil {
		i.t.Fatal(err)
	}
	key, err := one.Key()
	f := Files{Certificate: filepath.Join(dir, "node.pem"), Key: filepath.Join(dir, "node.key"), CA: filepath.Join(dir, "ca.pem")}
	for path, text := range map[string][]byte{f.Certificate: one.Certificate(), f.Key: key, f.CA: i.authority.Certificate()} {
		// A file counts as changed by its size and modification time, and some kernels advance that time only every few
		// milliseconds.
		err = errors.Join(err, os.WriteFile(path, text, 0o600), os.Chtimes(path, time.Time{}, time.Now()))
	}
	if err != nil {
		i.t.Fatal(err)
	}
	return f
}

// echo serves what it reads back, on a port that speaks TLS in a mode.
func echo(t *testing.T, mode Mode, c *Certificates) (address string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := Listen(ln, mode, c.Server(tls.NoClientCert), func(net.Addr, error) {})
	t.Cleanup(func() { port.Close() })
	go func() {
		for {
			conn, err := port.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			}()
		}
	}()
	return ln.Addr().String()
}

// talk reports whether a server echoes, and the name in its certificate.
func talk(address string, secure *tls.Config) (name string, err error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if secure != nil {
		conn = tls.Client(conn, secure)
	}
	if _, err := conn.Write([]byte("hello")); err != nil {
		return "", err
	}
	got := make([]byte, 5)
	if _, err := io.ReadFull(conn, got); err != nil {
		return "", err
	}
	if !bytes.Equal(got, []byte("hello")) {
		return "", errors.New("another answer")
	}
	if c, ok := conn.(*tls.Conn); ok {
		name = c.ConnectionState().PeerCertificates[0].Subject.CommonName
	}
	return name, nil
}

func load(t *testing.T, f Files, changed func(error)) *Certificates {
	t.Helper()
	c, err := Load(f, []string{"127.0.0.1"}, changed)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestModes(t *testing.T) {
	c := load(t, newIssuer(t).issue(t.TempDir(), "node", time.Now().Add(time.Hour)), nil)
	modes := map[string]Mode{"permissive": Permissive, "enforcing": Enforcing}
	for mode, want := range map[string][2]bool{"permissive": {true, true}, "enforcing": {false, true}} {
		address := echo(t, modes[mode], c)
		silent, err := net.Dial("tcp", address) // holds up nobody
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		if _, err := talk(address, nil); (err == nil) != want[0] {
			t.Errorf("%s: plain text: %v", mode, err)
		}
		if name, err := talk(address, c.Client("127.0.0.1")); (err == nil) != want[1] || (err == nil && name != "node") {
			t.Errorf("%s: TLS: %q, %v", mode, name, err)
		}
	}
}

func TestCertificatesAreReplacedWhileTheyServe(t *testing.T) {
	dir, a := t.TempDir(), newIssuer(t)
	told := make(chan error, 10)
	c := load(t, a.issue(dir, "first", time.Now().Add(time.Hour)), func(err error) { told <- err })
	address := echo(t, Permissive, c)
	until := func(want string) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); ; {
			name, err := talk(address, c.Client("127.0.0.1"))
			if err != nil {
				t.Fatal(err)
			}
			if name == want {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("still %s, want %s", name, want)
			}
		}
	}
	until("first")
	a.issue(dir, "second", time.Now().Add(time.Hour))
	until("second")
	if err := <-told; err != nil && !strings.Contains(err.Error(), "private key does not match") { // it was read between the two files
		t.Errorf("told %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "node.pem"), []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	for {
		until("second")
		select {
		case err := <-told:
			if err != nil && strings.Contains(err.Error(), "node.pem") {
				return
			}
		default:
		}
	}
}

func TestWhatIsWrongWithCertificates(t *testing.T) {
	a := newIssuer(t)
	old := a.issue(t.TempDir(), "node", time.Now().Add(-time.Minute))
	if err := load(t, old, nil).Fault(); err == nil || !strings.Contains(err.Error(), old.Certificate) || !strings.Contains(err.Error(), "expired on 20") {
		t.Errorf("an old certificate: %v", err)
	}
	for name, change := range map[string]func(f *Files){
		"no such key":   func(f *Files) { f.Key = "none.key" },
		"another's key": func(f *Files) { f.Key = old.Key },
		"no authority":  func(f *Files) { f.CA = f.Key },
	} {
		f := a.issue(t.TempDir(), "node", time.Now().Add(time.Hour))
		change(&f)
		if _, err := Load(f, nil, nil); err == nil || (!strings.Contains(err.Error(), f.Key) && !strings.Contains(err.Error(), f.CA)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// failing is a listener whose next connections cannot be accepted.
type failing struct {
	net.Listener
	errs chan error
}

func (f *failing) Accept() (net.Conn, error) {
	select {
	case err := <-f.errs:
		return nil, err
	default:
		return f.Listener.Accept()
	}
}

// A process without a free descriptor says so on a port with TLS, too, and goes on when there is one.
func TestWhoAcceptsIsToldOfTooManyFiles(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	full := &net.OpError{Op: "accept", Err: syscall.EMFILE}
	errs := make(chan error, 1)
	errs <- full
	port := Listen(&failing{ln, errs}, Permissive, &tls.Config{}, nil)
	defer port.Close()
	if _, err := port.Accept(); err != full {
		t.Fatalf("accepting ends with %v", err)
	}
	c, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.Write([]byte("x"))
	served, err := port.Accept()
	if err != nil {
		t.Fatal(err)
	}
	served.Close()
}
