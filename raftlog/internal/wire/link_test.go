package wire

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting"
)

// TestAStreamEndsOneWay: a member has said all over a stream, and answers still come to it. They reset nothing: the
// other one gets everything, and its end.
func TestAStreamEndsOneWay(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	near, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	var stream net.Conn = newLink(nil, near, "", purposeStream, true)
	const size = 1 << 20
	go func() {
		_, _ = stream.Write(make([]byte, size))
		_ = stream.(interface{ CloseWrite() error }).CloseWrite()
	}()
	if _, err := far.Write([]byte("a late answer")); err != nil {
		t.Fatal(err)
	}
	if all, err := io.ReadAll(far); len(all) != size || err != nil {
		t.Errorf("%d bytes of %d, %v", len(all), size, err)
	}
	if _, err := far.Write([]byte(", and another")); err != nil {
		t.Error(err)
	}
	far.Close()
	if got, err := io.ReadAll(stream); string(got) != "a late answer, and another" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}

// plainWriteCounter counts the calls of a link's Write. The link's vectored writes go past it.
type plainWriteCounter struct {
	*link
	writes int
}

func (c *plainWriteCounter) Write(b []byte) (int, error) {
	c.writes++
	return c.link.Write(b)
}

// Package remoting finds WriteBuffers by a type assertion, so the compiler would not notice if the name or the
// signature changed on one side only.
func TestRemotingUsesTheVectoredWriteOfAStream(t *testing.T) {
	near, far := net.Pipe()
	stream := &plainWriteCounter{link: newLink(&Network{}, near, "", purposeStream, true)}
	c := remoting.NewConn(stream, remoting.ClientOptions{})
	const size = 64 << 10 // a large body is a piece of its own, behind the frame's header
	if err := c.Oneway(&remoting.Command{Body: make([]byte, size)}); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(far, make([]byte, size)); err != nil {
		t.Error(err)
	}
	c.Close()
	<-c.Done()
	if stream.writes != 0 {
		t.Errorf("%d plain writes, want the frame in one vectored write", stream.writes)
	}
}

// A TLS connection is unusable after a write has timed out, so remoting must not put one deadline on a whole batch of
// frames.
func TestASlowTLSStreamStaysOpenWhileItMakesProgress(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	synctest.Test(t, func(t *testing.T) {
		const size, bytesPerSecond = 1 << 20, 64 << 10
		near, far := net.Pipe()
		c := remoting.NewConn(newLink(&Network{}, tls.Server(near, config), "", purposeStream, true), remoting.ClientOptions{})
		peer := tls.Client(far, &tls.Config{InsecureSkipVerify: true}) // the server is this test
		if err := peer.Handshake(); err != nil {
			t.Error(err)
		}
		if err := c.Oneway(&remoting.Command{Body: make([]byte, size)}); err != nil {
			t.Error(err)
		}
		for read := 0; read < size; read += bytesPerSecond {
			time.Sleep(time.Second) // simulated time
			if _, err := io.CopyN(io.Discard, peer, bytesPerSecond); err != nil {
				t.Errorf("the stream ended after %d of %d bytes: %v", read, size, err)
				break
			}
		}
		far.Close()
		<-c.Done()
	})
}
