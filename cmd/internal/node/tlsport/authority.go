package tlsport

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"time"

	"software.sslmate.com/src/go-pkcs12"
)

// Authority signs the certificates of a cluster.
type Authority struct{ *Identity }

// Identity is a certificate with its private key.
type Identity struct {
	certificate *x509.Certificate
	key         crypto.Signer
	authority   *x509.Certificate // that signed it
}

// NewAuthority makes one that counts until a time.
func NewAuthority(name string, until time.Time) (*Authority, error) {
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		NotAfter:              until,
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	own, err := issue(template, nil)
	return &Authority{own}, err
}

// LoadAuthority reads one from its files. While an authority is replaced its file has two certificates: that of the key
// counts.
func LoadAuthority(certificates, key string) (*Authority, error) {
	pair, err := loadPair(certificates, key)
	if err != nil {
		return nil, fmt.Errorf("authority %s with key %s: %w", certificates, key, err)
	}
	if !pair.Leaf.IsCA {
		return nil, fmt.Errorf("%s is the certificate of %s, which is not a CA", certificates, pair.Leaf.Subject.CommonName)
	}
	return &Authority{&Identity{certificate: pair.Leaf, key: pair.PrivateKey.(crypto.Signer), authority: pair.Leaf}}, nil
}

// Issue makes an identity for who is reached at hosts, or reaches others. It expires with the CA at the latest, so
// that a warning of its expiry also covers that of the CA.
func (a *Authority) Issue(name string, hosts []string, until time.Time) (*Identity, error) {
	if until.After(a.certificate.NotAfter) {
		until = a.certificate.NotAfter
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: name},
		NotAfter:    until,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return issue(template, a.Identity)
}

// clockLeeway is how far a new certificate is backdated, for machines whose clocks are behind.
const clockLeeway = time.Hour

// issue signs template by an authority, or by itself.
func issue(template *x509.Certificate, by *Identity) (*Identity, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	template.SerialNumber, template.NotBefore = serial, time.Now().Add(-clockLeeway)
	own := &Identity{}
	if own.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return nil, err
	}
	parent, key := template, own.key
	if by != nil {
		parent, key = by.certificate, by.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, own.key.Public(), key)
	if err != nil {
		return nil, err
	}
	own.certificate, err = x509.ParseCertificate(der)
	own.authority = own.certificate
	if by != nil {
		own.authority = by.certificate
	}
	return own, err
}

// Certificate is the certificate in PEM.
func (i *Identity) Certificate() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.certificate.Raw})
}

// Key is the private key in PEM.
func (i *Identity) Key() ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(i.key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// KeyStore has the identity for Java, as PKCS 12.
func (i *Identity) KeyStore(password string) ([]byte, error) {
	return pkcs12.Modern.Encode(i.key, i.certificate, []*x509.Certificate{i.authority}, password)
}

// TrustStore has the authority for Java, as PKCS 12.
func (a *Authority) TrustStore(password string) ([]byte, error) {
	return pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{a.certificate}, password)
}
