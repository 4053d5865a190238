package command

import (
	"context"
	"net"

	"github.com/raftmq/raftmq/cmd/internal/tlsport"
)

// Variables with which commands reach NameServers and brokers by TLS: files in PEM. The authority alone is enough
// unless clients need certificates.
const (
	authorityVariable   = "RAFTMQ_TLS_CA"
	certificateVariable = "RAFTMQ_TLS_CERT"
	keyVariable         = "RAFTMQ_TLS_KEY"
)

// Dialer returns how a command connects to NameServers and brokers; nil: in plain text.
func Dialer(environ []string) (func(ctx context.Context, address string) (net.Conn, error), error) {
	return dialer(tlsport.Files{CA: EnvValue(environ, authorityVariable), Certificate: EnvValue(environ, certificateVariable),
		Key: EnvValue(environ, keyVariable)}, authorityVariable+", "+certificateVariable+", "+keyVariable)
}

// DialerWith is Dialer for a cluster whose authority a flag names.
func DialerWith(flag, authority string) (func(ctx context.Context, address string) (net.Conn, error), error) {
	return dialer(tlsport.Files{CA: authority}, flag)
}

func dialer(files tlsport.Files, from string) (func(ctx context.Context, address string) (net.Conn, error), error) {
	if files == (tlsport.Files{}) {
		return nil, nil
	}
	certificates, err := tlsport.Load(files, nil, func(error) {})
	if err != nil {
		return nil, Usagef("%s: %w", from, err)
	}
	return certificates.Dial, nil
}
