package tierstore

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/harness"
)

func TestAReloadTrustsANewCA(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	c := &config.Config{Tier: config.Tier{Bucket: "archive", Prefix: "p", Region: "r", Endpoint: server.URL, AccessKey: "a", SecretKey: "s"}}
	store, err := Open(c)
	harness.Must(t, err)
	c.Tier.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	harness.Must(t, os.WriteFile(c.Tier.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	harness.Must(t, ReloadKeys(store, c, c))
	harness.Must(t, store.Put(t.Context(), "object", nil))
}
