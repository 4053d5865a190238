package tlsport

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/config"
)

// keyFile is what one file of keys or certificates holds.
type keyFile struct {
	name         string
	certificates []*x509.Certificate
	distrusted   []*x509.Certificate // those of certificates whose OpenSSL trust settings exclude TLS
	keys         []crypto.Signer
	// unread are the forms in the file that are recognized but not read. They explain why a key or certificate is missing
	// (forms.go).
	unread []form
	// certificateErr and keyErr say why a certificate or a key in the file could not be parsed.
	certificateErr, keyErr error
}

// readKeyFile reads a file by its content, whatever its name ends in.
func readKeyFile(name string) (*keyFile, error) {
	data, err := config.ReadFile(name)
	if err != nil {
		return nil, err
	}
	f := &keyFile{name: name}
	text := pemText(data)
	if !bytes.Contains(text, []byte("-----BEGIN ")) {
		f.addBinary(data)
		return f, nil
	}
	blocks := 0
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		f.addBlock(block)
		blocks++
	}
	if blocks < bytes.Count(text, []byte("-----BEGIN ")) {
		f.unread = append(f.unread, damagedPEM)
	}
	return f, nil
}

// pemCleaner undoes what editors and cat do to PEM. PEM is ASCII, so that dropping byte-order marks and zero bytes
// decodes UTF-16 of either byte order.
var pemCleaner = strings.NewReplacer("\x00", "", "\xef\xbb\xbf", "", "\xff\xfe", "", "\xfe\xff", "", "\r\n", "\n", "\r", "\n")

func pemText(data []byte) []byte {
	text := pemCleaner.Replace(string(data))
	return []byte(strings.ReplaceAll(text, "----------BEGIN ", "-----\n-----BEGIN ")) // joined files, the first without a final newline
}

func (f *keyFile) addBlock(block *pem.Block) {
	if unread, known := pemForms[block.Type]; known {
		f.unread = append(f.unread, unread)
		return
	}
	switch {
	case strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED"):
		f.unread = append(f.unread, encryptedPEM)
	case block.Type == "CERTIFICATE", block.Type == "X509 CERTIFICATE", block.Type == "TRUSTED CERTIFICATE":
		f.addCertificate(block.Bytes)
	case strings.HasSuffix(block.Type, "PRIVATE KEY"):
		key, err := parseKey(block.Bytes)
		if err != nil {
			f.keyErr = err
			return
		}
		f.keys = append(f.keys, key)
	}
}

// addCertificate adds a certificate, which OpenSSL's trust settings may follow.
func (f *keyFile) addCertificate(der []byte) {
	var first asn1.RawValue
	settings, err := asn1.Unmarshal(der, &first)
	if err != nil {
		f.certificateErr = err
		return
	}
	certificate, err := x509.ParseCertificate(first.FullBytes)
	if err != nil {
		f.certificateErr = err
		return
	}
	f.certificates = append(f.certificates, certificate)
	if len(settings) > 0 && !trustedForTLS(settings) {
		f.distrusted = append(f.distrusted, certificate)
	}
}

// trustedForTLS reads the trust settings of a TRUSTED CERTIFICATE (X509_CERT_AUX in OpenSSL). System bundles in that
// form also list revoked and e-mail-only CAs.
func trustedForTLS(der []byte) bool {
	var settings struct {
		Trust  []asn1.ObjectIdentifier `asn1:"optional"`
		Reject []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	if _, err := asn1.Unmarshal(der, &settings); err != nil {
		return false
	}
	isTLS := func(use asn1.ObjectIdentifier) bool {
		const serverAuth, clientAuth, anyUse = "1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2", "2.5.29.37.0"
		return slices.Contains([]string{serverAuth, clientAuth, anyUse}, use.String())
	}
	return !slices.ContainsFunc(settings.Reject, isTLS) && (len(settings.Trust) == 0 || slices.ContainsFunc(settings.Trust, isTLS))
}

func (f *keyFile) addBinary(data []byte) {
	if certificates, err := x509.ParseCertificates(data); err == nil && len(certificates) > 0 {
		f.certificates = certificates
	} else if key, err := parseKey(data); err == nil {
		f.keys = append(f.keys, key)
	} else {
		f.unread = append(f.unread, binaryForm(data))
	}
}

// parseKey tries every encoding, as crypto/tls does: the label of a PEM block is not always right.
func parseKey(der []byte) (crypto.Signer, error) {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	key, _ := x509.ParsePKCS8PrivateKey(der)
	if signer, ok := key.(crypto.Signer); ok {
		return signer, nil
	}
	return nil, errKeyType
}
