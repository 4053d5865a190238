package tlsport

import (
	"crypto/tls"
	"time"
)

// selfMadeLife is the validity period of a self-signed certificate. Each start of a process makes a new one.
const selfMadeLife = 10 * 365 * 24 * time.Hour

// SelfMade returns the settings of a server that has no certificate: it makes one that nobody vouches for. Clients that
// check certificates refuse it. For the others it hides what is said, and does not prove to whom.
func SelfMade(protocols ...string) (*tls.Config, error) {
	until := time.Now().Add(selfMadeLife)
	authority, err := NewAuthority("raftmq, self-made", until)
	if err != nil {
		return nil, err
	}
	own, err := authority.Issue("raftmq, self-made", nil, until) // BoringSSL refuses the certificate of an authority
	if err != nil {
		return nil, err
	}
	shown := tls.Certificate{Certificate: [][]byte{own.certificate.Raw}, PrivateKey: own.key}
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{shown}, NextProtos: protocols}, nil
}
