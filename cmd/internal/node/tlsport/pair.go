package tlsport

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
)

// loadPair reads a certificate with its chain, and its private key. Without keyName the key is expected in the
// certificate's file.
func loadPair(certificateName, keyName string) (*tls.Certificate, error) {
	certificates, err := readKeyFile(certificateName)
	if err != nil {
		return nil, err
	}
	keys, err := readKeyFile(cmp.Or(keyName, certificateName))
	if err != nil {
		return nil, err
	}
	switch {
	case len(certificates.certificates) == 0 && len(certificates.keys) > 0 && len(keys.certificates) > 0:
		return nil, fmt.Errorf("the files are swapped: %s holds the private key and %s the certificate", certificates.name, keys.name)
	case len(certificates.certificates) == 0:
		return nil, certificates.noCertificate()
	case len(keys.keys) == 0:
		return nil, keys.noKey()
	}

	for _, leaf := range certificates.certificates {
		for _, key := range keys.keys {
			if public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool }); ok && public.Equal(leaf.PublicKey) {
				return &tls.Certificate{Certificate: chainOf(leaf, certificates.certificates), PrivateKey: key, Leaf: leaf}, nil
			}
		}
	}
	if certificates.certificateErr != nil {
		return nil, certificates.noCertificate()
	}
	return nil, fmt.Errorf("the private key in %s does not match any certificate in %s (the first is for %q); use the key that the certificate was issued for",
		keys.name, certificates.name, certificates.certificates[0].Subject)
}

// chainOf orders certificates as TLS sends them: leaf, then each one's issuer. The others follow in the order of the
// file, since a peer may need a cross-signed one.
func chainOf(leaf *x509.Certificate, all []*x509.Certificate) (chain [][]byte) {
	rest := slices.Clone(all)
	for next := leaf; ; {
		chain = append(chain, next.Raw)
		if rest = slices.DeleteFunc(rest, next.Equal); len(rest) == 0 {
			return chain
		}
		issuer := slices.IndexFunc(rest, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, next.RawIssuer) })
		next = rest[max(issuer, 0)]
	}
}

// loadAuthorities reads a CA bundle.
func loadAuthorities(name string) (*x509.CertPool, error) {
	f, err := readKeyFile(name)
	switch {
	case err != nil:
		return nil, err
	case len(f.certificates) == 0:
		return nil, f.noCertificate()
	case len(f.certificates) == len(f.distrusted):
		return nil, fmt.Errorf("the OpenSSL trust settings in %s exclude TLS for all of its certificates", name)
	}
	pool := x509.NewCertPool()
	for _, c := range f.certificates {
		if !slices.ContainsFunc(f.distrusted, c.Equal) {
			pool.AddCert(c)
		}
	}
	return pool, nil
}

// ReadLeaf returns the node's own certificate in a file, without the key: the first one that is not that of a CA.
func ReadLeaf(name string) (*x509.Certificate, error) {
	f, err := readKeyFile(name)
	if err != nil {
		return nil, err
	}
	if len(f.certificates) == 0 {
		return nil, f.noCertificate()
	}
	return f.certificates[max(0, slices.IndexFunc(f.certificates, func(c *x509.Certificate) bool { return !c.IsCA }))], nil
}
