package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/node/tierstore"
	"github.com/raftmq/raftmq/config"
)

func TestTier(t *testing.T) {
	c := config.Default()
	expect := func(level, found string) {
		t.Helper()
		var r report
		checkTier(t.Context(), &r, &c)
		if len(r) != 1 || r[0].Level != level || !strings.Contains(r[0].Found, found) {
			t.Errorf("got %+v, want %s: %s", r, level, found)
		}
	}
	c.Tier = config.Tier{Bucket: "archive"}
	expect(levelWrong, "no access_key")
	c.Tier = config.Tier{Directory: t.TempDir()}
	expect(levelWrong, "does not exist")
	if err := os.Mkdir(filepath.Join(c.Tier.Directory, c.Cluster), 0o700); err != nil {
		t.Fatal(err)
	}
	expect(levelOK, "written conditionally")
}

func TestVersionedBucket(t *testing.T) {
	for status, warnings := range map[string]int{"Enabled": 1, "Suspended": 1, "": 0, "forbidden": 0} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if status == "forbidden" || !r.URL.Query().Has("versioning") {
				w.WriteHeader(http.StatusForbidden)
			}
			fmt.Fprintf(w, "<VersioningConfiguration><Status>%s</Status></VersioningConfiguration>", status)
		}))
		t.Cleanup(server.Close)
		store, err := tierstore.Open(&config.Config{Tier: config.Tier{Bucket: "archive", Endpoint: server.URL, Region: "r", AccessKey: "a", SecretKey: "s"}})
		if err != nil {
			t.Fatal(err)
		}
		var r report
		checkVersioning(t.Context(), &r, store, "")
		if r.count(levelWarning) != warnings || r.count(levelWrong) > 0 {
			t.Errorf("%q: %+v", status, r)
		}
	}
}
