package brokertest

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"sync"
	"time"
)

// selfSignedConfig returns a TLS configuration with a new certificate. RocketMQ's gRPC clients use TLS by default and
// do not verify the certificate.
func selfSignedConfig() (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "brokertest"},
		NotBefore: now.Add(-time.Hour),
		NotAfter:  now.AddDate(1, 0, 0),
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		NextProtos:   []string{"h2"},
	}, nil
}

// optionalTLSListener accepts both TLS and plain text.
type optionalTLSListener struct {
	net.Listener
	config *tls.Config
}

func (l optionalTLSListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &optionalTLSConn{conn, sync.OnceValue(func() net.Conn {
		const handshakeRecord = 0x16 // the first byte that a TLS client sends
		buffered := bufferedConn{conn, bufio.NewReader(conn)}
		if first, err := buffered.reader.Peek(1); err == nil && first[0] == handshakeRecord {
			return tls.Server(buffered, l.config)
		}
		return buffered
	})}, nil
}

// optionalTLSConn detects TLS at the first read or write, so that a silent client does not block Accept.
type optionalTLSConn struct {
	net.Conn
	detected func() net.Conn
}

func (c *optionalTLSConn) Read(b []byte) (int, error)  { return c.detected().Read(b) }
func (c *optionalTLSConn) Write(b []byte) (int, error) { return c.detected().Write(b) }

type bufferedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c bufferedConn) Read(b []byte) (int, error) { return c.reader.Read(b) }
