package tlsport

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"
)

// faultOf returns why those who check a certificate refuse it at a time, if they reach its process at hosts; nil:
// nothing is wrong. what names the certificate.
func faultOf(what string, leaf *x509.Certificate, now time.Time, hosts []string) error {
	switch {
	case leaf == nil:
		return nil
	case now.After(leaf.NotAfter):
		return fmt.Errorf("%s expired on %s", what, dateOf(leaf.NotAfter))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("%s is not valid before %s", what, dateOf(leaf.NotBefore))
	}
	for _, host := range hosts {
		if leaf.VerifyHostname(host) != nil {
			return fmt.Errorf("%s is for %s, not for %s", what, hostsOf(leaf), host)
		}
	}
	return nil
}

func dateOf(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func hostsOf(leaf *x509.Certificate) string {
	hosts := append([]string{}, leaf.DNSNames...)
	for _, ip := range leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	if len(hosts) == 0 {
		return "no host"
	}
	return strings.Join(hosts, ", ")
}

// explain says what is wrong with the certificate of an address, if that is what err is about. authorities names those
// who are believed.
func explain(err error, address, authorities string) error {
	what := "certificate of " + address
	var invalid x509.CertificateInvalidError
	var host x509.HostnameError
	var unknown x509.UnknownAuthorityError
	switch {
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		what = fmt.Sprintf("%s (%s)", what, invalid.Cert.Subject.CommonName)
		if fault := faultOf(what, invalid.Cert, time.Now(), nil); fault != nil {
			return explained{fault, err}
		}
	case errors.As(err, &host):
		return explained{fmt.Errorf("%s is for %s, not for %s", what, hostsOf(host.Certificate), host.Host), err}
	case errors.As(err, &unknown):
		return explained{fmt.Errorf("%s is signed by %q, which %s does not trust", what, unknown.Cert.Issuer.CommonName, authorities), err}
	}
	return err
}

// explained replaces the text of an error.
type explained struct {
	error
	cause error
}

func (e explained) Unwrap() error { return e.cause }
