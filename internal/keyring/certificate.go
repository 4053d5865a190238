package keyring

import (
	"crypto/tls"
	"errors"
	"net"
)

// IsCertificateError reports whether a connection has failed because one side does not trust the other's certificate.
func IsCertificateError(err error) bool {
	_, distrusts := errors.AsType[*tls.CertificateVerificationError](err)
	op, ok := errors.AsType[*net.OpError](err)
	isDistrusted := ok && op.Op == "remote error" // crypto/tls has no type for an alert of the other side
	return distrusts || isDistrusted
}
