package tierstore

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/dirstore"
	"github.com/raftmq/raftmq/internal/objectstore/s3store"
	"github.com/raftmq/raftmq/internal/vfs"
)

// ErrNoTier is returned by Open for a cluster without an object store.
var ErrNoTier = errors.New("the cluster file has no tier block with a bucket or a directory")

// Open returns the store of a cluster. It reads the credentials and the CA file, but does not contact the store.
func Open(c *config.Config) (objectstore.Store, error) { return OpenOn(machine.Simulated{}, c) }

// OpenOn is Open on a machine that may be simulated.
func OpenOn(m machine.Simulated, c *config.Config) (objectstore.Store, error) {
	store, err := open(m, c)
	if err == nil && c.Tier.Rehearsal {
		store = readOnly{store}
	}
	return store, err
}

func open(m machine.Simulated, c *config.Config) (objectstore.Store, error) {
	t := c.Tier
	if !t.Enabled() {
		return nil, ErrNoTier
	}
	if m.Bucket != nil {
		return m.Bucket, nil
	}
	if t.Directory != "" {
		return dirstore.New(vfs.OS(), filepath.ToSlash(Location(c))), nil
	}

	o := s3store.Options{
		Endpoint:   t.Endpoint,
		Region:     t.Region,
		Bucket:     t.Bucket,
		Prefix:     prefix(c),
		Addressing: t.Addressing,
		Provider:   t.Provider,
	}
	var err error
	if o.RootCAs, err = loadRoots(t.CAFile); err != nil {
		return nil, err
	}
	if o.Keys, o.Source, err = credentialsOf(t, o.RootCAs); err != nil {
		return nil, err
	}

	store, err := s3store.New(o)
	if err != nil {
		return nil, config.Problems{{Key: "tier", Message: "tier: " + err.Error()}}
	}
	return store, nil
}

// Location names the place of a cluster's objects: a directory, or a URL with bucket and prefix.
func Location(c *config.Config) string {
	if c.Tier.Directory != "" {
		return filepath.Join(c.Tier.Directory, prefix(c))
	}
	return strings.TrimSuffix(c.Tier.Endpoint, "/") + "/" + c.Tier.Bucket + "/" + prefix(c)
}

func prefix(c *config.Config) string { return cmp.Or(c.Tier.Prefix, c.Cluster) }

// ReloadKeys gives a store that was opened with one configuration the credentials and CAs of the next one. If that
// has another location, which takes a restart, the store keeps its credentials.
func ReloadKeys(store objectstore.Store, opened, next *config.Config) error {
	if r, ok := store.(readOnly); ok {
		store = r.Store
	}
	bucket, ok := store.(*s3store.Store)
	if !ok || Location(opened) != Location(next) {
		return nil
	}
	roots, err := loadRoots(next.Tier.CAFile)
	if err != nil {
		return err
	}
	keys, source, err := credentialsOf(next.Tier, roots)
	if err == nil {
		bucket.SetKeys(keys, source)
		bucket.SetRootCAs(roots)
	}
	return err
}

// Versioning is s3store.Store.Versioning with a time limit. It returns "" for a directory and in a rehearsal.
func Versioning(ctx context.Context, store objectstore.Store) (string, error) {
	bucket, ok := store.(*s3store.Store)
	if !ok {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return bucket.Versioning(ctx)
}

const probeTimeout = 20 * time.Second

// Probe is objectstore.Probe with a time limit, under a name that no broker group can have.
func Probe(ctx context.Context, store objectstore.Store) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if r, ok := store.(readOnly); ok {
		return r.probe(ctx, "_probe")
	}
	err := objectstore.Probe(ctx, store, "_probe")
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no answer within %v: %w", probeTimeout, err)
	}
	return err
}

// defaultRoots returns nil for the system trust store. If that is empty, as in raftmq's container image, it returns
// Mozilla's CAs.
func defaultRoots() *x509.CertPool {
	if system, err := x509.SystemCertPool(); err == nil && !system.Equal(x509.NewCertPool()) {
		return nil
	}
	return builtInRoots()
}

func builtInRoots() *x509.CertPool {
	roots := x509.NewCertPool()
	for root := range bundle.Roots() {
		if certificate, err := x509.ParseCertificate(root.Certificate); err == nil {
			roots.AddCertWithConstraint(certificate, root.Constraint)
		}
	}
	return roots
}

func loadRoots(file string) (*x509.CertPool, error) {
	if file == "" {
		return defaultRoots(), nil
	}
	text, err := config.ReadFile(file)
	if err != nil {
		return nil, config.Problems{{Key: "tier.ca_file", Message: "tier ca_file: " + err.Error()}}
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(config.PlainText(text))) {
		return nil, config.Problems{{Key: "tier.ca_file", Origin: file, Message: "tier ca_file has no PEM certificate",
			Hint: "openssl x509 -inform der -in FILE converts a DER file"}}
	}
	return roots, nil
}
