package tierstore

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/test/harness"
)

func TestClustersInOneDirectoryAreSeparate(t *testing.T) {
	c := config.Default()
	if _, err := Open(&c); !errors.Is(err, ErrNoTier) {
		t.Errorf("without a tier: %v", err)
	}
	c.Tier.Directory = t.TempDir()
	for _, c.Cluster = range []string{"one", "two"} {
		store, err := Open(&c)
		harness.Must(t, err)
		if err := Probe(t.Context(), store); !errors.Is(err, objectstore.ErrMisconfigured) || !strings.Contains(err.Error(), c.Cluster+" does not exist") {
			t.Errorf("before the directory exists: %v", err)
		}
		harness.Must(t, os.Mkdir(Location(&c), 0o700))
		harness.Must(t, Probe(t.Context(), store))
		harness.Must(t, store.PutIfAbsent(t.Context(), "owner", nil))
	}
	c.Cluster, c.Tier.Prefix = "renamed", "one"
	store, err := Open(&c)
	harness.Must(t, err)
	_, err = store.Get(t.Context(), "owner", 0, objectstore.ToEnd)
	harness.Must(t, err)
}

func TestBucketUsesCAFilePrefixAndReloadedKeys(t *testing.T) {
	requests := make(chan string, 10)
	server := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
		key, _, _ := strings.Cut(credential, "/")
		requests <- fmt.Sprint(r.URL.Path, " ", key)
	}))
	defer server.Close()
	dir := t.TempDir()
	c := config.Default()
	c.Tier = config.Tier{Bucket: "archive", Endpoint: server.URL, Region: "us-east-1", AccessKeyFile: filepath.Join(dir, "key"),
		SecretKey: "secret", CAFile: filepath.Join(dir, "ca")}
	harness.Must(t, os.WriteFile(c.Tier.AccessKeyFile, []byte("first\n"), 0o600))
	harness.Must(t, os.WriteFile(c.Tier.CAFile, []byte("text"), 0o600))
	if _, err := Open(&c); err == nil || !strings.Contains(err.Error(), "no PEM certificate") {
		t.Errorf("with a wrong CA file: %v", err)
	}
	harness.Must(t, os.WriteFile(c.Tier.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	store, err := Open(&c)
	harness.Must(t, err)
	expect := func(key string) {
		t.Helper()
		harness.Must(t, store.Put(t.Context(), "a", nil))
		if got, want := <-requests, "/archive/DefaultCluster/a "+key; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect("first")

	harness.Must(t, os.WriteFile(c.Tier.AccessKeyFile, []byte("second\n"), 0o600))
	elsewhere := c
	elsewhere.Tier.Bucket = "another"
	harness.Must(t, ReloadKeys(store, &c, &elsewhere))
	expect("first")
	harness.Must(t, ReloadKeys(store, &c, &c))
	expect("second")

	harness.Must(t, os.Remove(c.Tier.AccessKeyFile))
	if ReloadKeys(store, &c, &c) == nil {
		t.Error("a missing key file was accepted")
	}
	expect("second")
}

func TestBuiltInRootsAreNotEmpty(t *testing.T) {
	if builtInRoots().Equal(x509.NewCertPool()) {
		t.Error("no CA was read")
	}
}

func TestRehearsalWritesNothing(t *testing.T) {
	c := config.Default()
	c.Tier.Directory, c.Tier.Rehearsal = t.TempDir(), true
	store, err := Open(&c)
	harness.Must(t, err)
	if err := Probe(t.Context(), store); err == nil {
		t.Error("the probe misses that the directory does not exist")
	}
	harness.Must(t, os.Mkdir(Location(&c), 0o700))
	harness.Must(t, Probe(t.Context(), store))
	for _, err := range []error{store.Put(t.Context(), "a", nil), store.PutIfAbsent(t.Context(), "a", nil), store.Delete(t.Context(), "a")} {
		if err == nil || !strings.Contains(err.Error(), "rehearsal") {
			t.Errorf("a change: %v", err)
		}
	}
}
