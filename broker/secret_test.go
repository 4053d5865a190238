package broker

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net"
	"testing"
)

// secretly has the members speak TLS with each other.
func secretly(t *testing.T) func(*Options) {
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(nil, template, template, public, key)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	return func(o *Options) {
		dial := o.Raft.Dial
		o.Raft.Listener = tls.NewListener(o.Raft.Listener, config)
		o.Raft.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			if err != nil {
				return nil, err
			}
			secret := tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) // the other members are this test's
			return secret, secret.HandshakeContext(ctx)
		}
	}
}
