package tlsport

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/raftmq/raftmq/internal/shell"
)

// form is a kind of content that is recognized in order to explain it, but is not read.
type form struct {
	what string
	// toCertificates and toKey are the shell commands that extract those as PEM, if the form can hold them. IN and OUT
	// stand for the files.
	toCertificates, toKey string
	advice                string // what to do instead
}

const (
	decryptKey = "openssl pkey -in IN -out OUT"
	// unpackKeyStore names its intermediate file after OUT and removes it, since it holds the key.
	unpackKeyStore = "keytool -importkeystore -srckeystore IN -destkeystore OUT.p12 -deststoretype PKCS12 && openssl pkcs12 -in OUT.p12 -nocerts -nodes -out OUT && rm OUT.p12"
)

var (
	encryptedPEM      = form{what: "an encrypted PEM private key", toKey: decryptKey}
	encryptedPKCS8    = form{what: "an encrypted PKCS#8 private key", toKey: decryptKey}
	encryptedPKCS8DER = form{
		what:  "an encrypted PKCS#8 private key in DER",
		toKey: "openssl pkcs8 -inform DER -in IN -out OUT",
	}
	pkcs7PEM = form{what: "a PKCS#7 bundle", toCertificates: "openssl pkcs7 -print_certs -in IN -out OUT"}
	pkcs7DER = form{
		what:           "a PKCS#7 bundle in DER",
		toCertificates: "openssl pkcs7 -inform DER -print_certs -in IN -out OUT",
	}
	pkcs12Store = form{
		what:           "a PKCS#12 store",
		toCertificates: "openssl pkcs12 -in IN -nokeys -out OUT",
		toKey:          "openssl pkcs12 -in IN -nocerts -nodes -out OUT",
	}
	pkcs12Legacy = form{
		what:           "a PKCS#12 store with RC2 encryption (leave out -legacy before OpenSSL 3)",
		toCertificates: "openssl pkcs12 -legacy -in IN -nokeys -out OUT",
		toKey:          "openssl pkcs12 -legacy -in IN -nocerts -nodes -out OUT",
	}
	javaKeyStore = form{
		what:           "a Java key store (JKS or JCEKS)",
		toCertificates: "keytool -list -rfc -keystore IN >OUT",
		toKey:          unpackKeyStore,
	}
	signingRequest = form{what: "a certificate signing request (CSR)",
		advice: "use the certificate that the CA issued for it, and the private key that it was made with"}
	publicKey      = form{what: "a public key", advice: "TLS needs a certificate and its private key"}
	openSSHKey     = form{what: "an OpenSSH private key", advice: "use the key that the certificate was issued for"}
	revocationList = form{what: "a certificate revocation list (CRL)"}
	damagedPEM     = form{
		what:   "a PEM block that is truncated, indented or otherwise damaged",
		advice: "copy the file again",
	}
	noContent      = form{what: "nothing"}
	unknownContent = form{what: "data in an unknown format", advice: "expected PEM or DER"}
)

// pemForms are the unread forms by the label of their PEM block.
var pemForms = map[string]form{
	"ENCRYPTED PRIVATE KEY":   encryptedPKCS8,
	"PKCS7":                   pkcs7PEM,
	"CERTIFICATE REQUEST":     signingRequest,
	"NEW CERTIFICATE REQUEST": signingRequest,
	"PUBLIC KEY":              publicKey,
	"RSA PUBLIC KEY":          publicKey,
	"OPENSSH PRIVATE KEY":     openSSHKey,
	"X509 CRL":                revocationList,
}

var errKeyType = errors.New("it is damaged, or is not RSA, Ed25519 or ECDSA on a named NIST curve")

// The DER encodings of the object identifiers that tell containers apart.
const (
	oidPKCS7Data       = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01"
	oidPKCS7SignedData = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02"
	oidPKCS12RC2       = "\x06\x0a\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x01\x06"
)

// binaryForm recognizes content that is neither PEM nor a certificate or key in DER. Containers are recognized by their
// first bytes, since they may be BER.
func binaryForm(data []byte) form {
	head := string(data[:min(len(data), 32)])
	var encrypted struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	switch {
	case len(bytes.TrimSpace(data)) == 0:
		return noContent
	case strings.HasPrefix(head, "\xfe\xed\xfe\xed"), strings.HasPrefix(head, "\xce\xce\xce\xce"):
		return javaKeyStore
	case strings.Contains(head, oidPKCS7SignedData):
		return pkcs7DER
	case strings.Contains(head, oidPKCS7Data) && bytes.Contains(data, []byte(oidPKCS12RC2)):
		return pkcs12Legacy
	case strings.Contains(head, oidPKCS7Data):
		return pkcs12Store
	case succeeds(x509.ParseCertificateRequest(data)):
		return signingRequest
	case succeeds(x509.ParsePKIXPublicKey(data)), succeeds(x509.ParsePKCS1PublicKey(data)):
		return publicKey
	case succeeds(asn1.Unmarshal(data, &encrypted)):
		return encryptedPKCS8DER
	}
	return unknownContent
}

func succeeds[T any](_ T, err error) bool { return err == nil }

// noCertificate explains why f has no certificate.
func (f *keyFile) noCertificate() error {
	if f.certificateErr != nil {
		return fmt.Errorf("the certificate in %s cannot be read: %w", f.name, f.certificateErr)
	}
	return f.missing("certificate", "-cert.pem", func(u form) string { return u.toCertificates })
}

// noKey explains why f has no private key.
func (f *keyFile) noKey() error {
	if f.keyErr != nil {
		return fmt.Errorf("the private key in %s cannot be read: %w", f.name, f.keyErr)
	}
	return f.missing("private key", "-key.pem", func(u form) string { return u.toKey })
}

// missing says what f holds instead of what is wanted and, if a form in it has a conversion, the command that writes a
// file with suffix beside it.
func (f *keyFile) missing(wanted, suffix string, conversion func(form) string) error {
	for _, u := range f.unread {
		if command := conversion(u); command != "" {
			out := strings.TrimSuffix(f.name, filepath.Ext(f.name)) + suffix
			command = strings.NewReplacer("IN", shell.Quote(f.name), "OUT", shell.Quote(out)).Replace(command)
			return fmt.Errorf("%s holds %s; use %s instead, which this command writes: %s", f.name, u.what, out, command)
		}
	}
	var found form
	switch {
	case len(f.unread) > 0:
		found = f.unread[0]
	case len(f.keys) > 0:
		found.what = "a private key"
	case len(f.certificates) > 0:
		found.what = "a certificate"
	default:
		found.what = "only other PEM blocks"
	}
	message := fmt.Sprintf("%s has no %s: it holds %s", f.name, wanted, found.what)
	if found.advice != "" {
		message += "; " + found.advice
	}
	return errors.New(message)
}
