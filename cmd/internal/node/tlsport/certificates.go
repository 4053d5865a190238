package tlsport

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// Files names the certificate and key of a process, and the CA bundle that it trusts. They are PEM or DER.
type Files struct {
	Certificate string // with its chain, in any order
	Key         string // "": it is in the file of the certificate
	CA          string // the CA of the other side; "" uses the system's trust store
}

// Certificates are the current contents of Files.
type Certificates struct {
	files   Files
	hosts   []string    // at which others reach this process
	changed func(error) // is told of new files, with the reason if they are not used

	mu     sync.Mutex
	looked time.Time
	stamps [3]stamp
	held   held
	shown  map[owner][]*x509.Certificate // the chains of NameServers and clients
}

type held struct {
	certificate *tls.Certificate
	authorities *x509.CertPool
}

// stamp tells whether a file is the one that was read.
type stamp struct {
	modified time.Time
	size     int64
}

// lookEvery is the least time between two checks of the files for changes.
const lookEvery = time.Second

// Load reads the files. The certificate has to be for hosts, at which others reach this process. changed is called when
// the files were read again: those that cannot be used, or whose certificate clients would refuse, do not take the
// place of good ones.
func Load(f Files, hosts []string, changed func(error)) (*Certificates, error) {
	c := &Certificates{
		files:   f,
		hosts:   hosts,
		changed: changed,
		looked:  time.Now(),
		stamps:  stampsOf(f),
		shown:   map[owner][]*x509.Certificate{},
	}
	var err error
	c.held, err = f.read()
	return c, err
}

func stampsOf(f Files) (all [3]stamp) {
	for i, name := range []string{f.Certificate, f.Key, f.CA} {
		if info, err := os.Stat(name); name != "" && err == nil {
			all[i] = stamp{info.ModTime(), info.Size()}
		}
	}
	return all
}

func (f Files) read() (h held, err error) {
	if f.Certificate != "" {
		if h.certificate, err = loadPair(f.Certificate, f.Key); err != nil {
			return h, fmt.Errorf("certificate %s with key %s: %w", f.Certificate, cmp.Or(f.Key, f.Certificate), err)
		}
	}
	if f.CA != "" {
		if h.authorities, err = loadAuthorities(f.CA); err != nil {
			return h, fmt.Errorf("CA bundle: %w", err)
		}
	}
	return h, nil
}

// Fault returns why clients refuse the certificate now, if they check it; nil: nothing is wrong.
func (c *Certificates) Fault() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fault(c.held, c.hosts)
}

// Expiry returns when the certificate in use expires, or the zero time if there is none.
func (c *Certificates) Expiry() time.Time {
	if own := c.now().certificate; own != nil {
		return own.Leaf.NotAfter
	}
	return time.Time{}
}

// Version returns a text that changes whenever the files were read again.
func (c *Certificates) Version() string {
	c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprint(c.stamps)
}

func (c *Certificates) fault(h held, hosts []string) error {
	if h.certificate == nil {
		return nil
	}
	return faultOf("certificate "+c.files.Certificate, h.certificate.Leaf, time.Now(), hosts)
}

// now returns what the files hold, and reads them again if they changed.
func (c *Certificates) now() held {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.looked) < lookEvery {
		return c.held
	}
	c.looked = time.Now()
	stamps := stampsOf(c.files)
	if stamps == c.stamps {
		return c.held
	}
	c.stamps = stamps
	next, err := c.files.read()
	if err == nil && c.fault(c.held, c.hosts) == nil {
		err = c.fault(next, c.hosts)
	}
	if err == nil {
		c.held = next
	}
	c.changed(err)
	return c.held
}

var errNoCertificate = errors.New("no certificate is configured")

// Server returns the settings of a side that accepts connections. client says whether the other side needs a
// certificate; protocols are offered by ALPN.
func (c *Certificates) Server(client tls.ClientAuthType, protocols ...string) *tls.Config {
	var newest atomic.Pointer[settings] // each connection keeps those that it began with
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			h := c.now()
			if h.certificate == nil {
				return nil, errNoCertificate
			}
			if s := newest.Load(); s != nil && s.of == h {
				return s.config, nil
			}
			s := &settings{
				of: h,
				config: &tls.Config{
					MinVersion:       tls.VersionTLS12,
					Certificates:     []tls.Certificate{*h.certificate},
					ClientAuth:       client,
					ClientCAs:        h.authorities,
					NextProtos:       protocols,
					VerifyConnection: c.noteClient,
				},
			}
			newest.Store(s)
			return s.config, nil
		},
	}
}

// settings is a server's TLS configuration, with the file contents from which it was built.
type settings struct {
	of     held
	config *tls.Config
}
