package tierstore

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmq/raftmq/config"
)

func TestAReloadTrustsANewCA(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	c := &config.Config{Tier: config.Tier{Bucket: "archive", Prefix: "p", Region: "r", Endpoint: server.URL, AccessKey: "a", SecretKey: "s"}}
	store, err := Open(c)
	must(t, err)
	c.Tier.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(c.Tier.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	must(t, ReloadKeys(store, c, c))
	must(t, store.Put(t.Context(), "object", nil))
}
