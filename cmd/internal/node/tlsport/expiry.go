package tlsport

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/machine"
)

// The roles of the certificates on which a process depends.
const (
	RoleOwn        = "own"
	RoleCA         = "ca" // it has signed one of the others
	RoleNameServer = "nameserver"
	RoleClient     = "client"
)

const (
	// clientsMax bounds the client certificates that are remembered.
	clientsMax = 1000
	// expiredClientTime is for how long one is remembered after it has expired. Its client may be gone for good.
	expiredClientTime = 24 * time.Hour
)

// Expiry says when a certificate in use expires.
type Expiry struct {
	Role string
	Name string // the address of a NameServer, or else the subject
	At   time.Time
}

// owner identifies a certificate that another side has shown.
type owner struct{ role, name string }

// Expiries returns the certificates in use, the earliest first: this process's own, those that NameServers and clients
// have shown last, and the CAs of all these.
func (c *Certificates) Expiries() []Expiry {
	h := c.now()
	c.mu.Lock()
	maps.DeleteFunc(c.shown, func(o owner, chain []*x509.Certificate) bool {
		return o.role == RoleClient && time.Since(chain[0].NotAfter) > expiredClientTime
	})
	chains := maps.Clone(c.shown)
	c.mu.Unlock()
	if own := h.certificate; own != nil {
		if chain, err := x509.ParseCertificates(slices.Concat(own.Certificate...)); err == nil {
			chains[owner{RoleOwn, subjectOf(own.Leaf)}] = chain
		}
	}

	ends := map[owner]time.Time{}
	for o, chain := range chains {
		ends[o] = chain[0].NotAfter
		for _, ca := range h.authoritiesOf(chain) {
			if o := (owner{RoleCA, subjectOf(ca)}); ends[o].IsZero() || ca.NotAfter.Before(ends[o]) {
				ends[o] = ca.NotAfter
			}
		}
	}

	var all []Expiry
	for o, at := range ends {
		all = append(all, Expiry{o.role, o.name, at})
	}
	slices.SortFunc(all, func(a, b Expiry) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// authoritiesOf returns the CAs of a chain, up to the root in the CA file. Unused ones in that file do not count.
func (h held) authoritiesOf(chain []*x509.Certificate) []*x509.Certificate {
	intermediates := x509.NewCertPool()
	for _, ca := range chain[1:] {
		intermediates.AddCert(ca)
	}
	o := x509.VerifyOptions{
		Roots:         h.authorities,
		Intermediates: intermediates,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	verified, _ := chain[0].Verify(o)
	if len(verified) == 0 { // a CA may have expired already
		o.CurrentTime = chain[0].NotBefore.Add(clockLeeway)
		verified, _ = chain[0].Verify(o)
	}
	if len(verified) == 0 {
		return chain[1:]
	}
	return slices.MaxFunc(verified, func(a, b []*x509.Certificate) int { return endOf(a).Compare(endOf(b)) })[1:]
}

func endOf(chain []*x509.Certificate) time.Time {
	return slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
}

func subjectOf(c *x509.Certificate) string { return cmp.Or(c.Subject.CommonName, c.Subject.String()) }

// noteClient remembers the verified certificate of a client. One that names hosts is that of a node, which reports it.
func (c *Certificates) noteClient(s tls.ConnectionState) error {
	if len(s.VerifiedChains) == 0 {
		return nil
	}
	leaf := s.PeerCertificates[0]
	o, isNode := owner{RoleClient, subjectOf(leaf)}, len(leaf.IPAddresses)+len(leaf.DNSNames) > 0
	c.mu.Lock()
	defer c.mu.Unlock()
	if !isNode && (len(c.shown) < clientsMax || c.shown[o] != nil) {
		c.shown[o] = s.PeerCertificates
	}
	return nil
}

// LookAtNameServers notes the certificates that these NameServers show, and forgets those of others. One that does not
// answer keeps its last.
func (c *Certificates) LookAtNameServers(ctx context.Context, addresses []string) {
	for _, address := range addresses {
		if chain := c.chainAt(ctx, address); len(chain) > 0 {
			c.mu.Lock()
			c.shown[owner{RoleNameServer, address}] = chain
			c.mu.Unlock()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.shown, func(o owner, _ []*x509.Certificate) bool {
		return o.role == RoleNameServer && !slices.Contains(addresses, o.name)
	})
}

func (c *Certificates) chainAt(ctx context.Context, address string) []*x509.Certificate {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	socket, err := machine.Dial(ctx, address)
	if err != nil {
		return nil
	}
	host, _, _ := net.SplitHostPort(address)
	settings := c.Client(host)
	settings.InsecureSkipVerify = true // nothing is sent, and an expired certificate must be seen too
	conn := tls.Client(socket, settings)
	defer conn.Close()
	if conn.HandshakeContext(ctx) != nil {
		return nil
	}
	return conn.ConnectionState().PeerCertificates
}
