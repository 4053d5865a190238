package s3store

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/objectstore"
)

func TestStoresWithTheirOwnConditions(t *testing.T) {
	for provider, header := range map[string]string{"gcs": "x-goog-if-generation-match", "cos": "x-cos-forbid-overwrite", "": "x-cos-forbid-overwrite"} {
		_, store := newMock(t, func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			if all := fmt.Sprint(r.Header); strings.Contains(all, "X-Amz-") && strings.Contains(all, "X-Goog-") {
				refuse(w, 400, "ExcessHeaderValues")
				return
			}
			r.Header.Del("If-None-Match")
			if r.Header.Get(header) != "" && strings.Contains(r.Header.Get("Authorization"), header) {
				r.Header.Set("If-None-Match", "*")
			}
			serve(w, r)
		}, func(o *Options) { o.Provider = provider })
		if err := objectstore.Probe(t.Context(), store, "probe"); err != nil {
			t.Errorf("provider %q: %v", provider, err)
		}
	}
}

// The signature was computed with Python's hmac, not by Google.
func TestGoogleSignature(t *testing.T) {
	r := httptest.NewRequest("PUT", "http://localhost/bucket/a", nil)
	r.Header = http.Header{"X-Amz-Date": {"20260102T030405Z"}, "X-Amz-Content-Sha256": {"abc"}, "X-Goog-If-Generation-Match": {"0"}}
	const want = "GOOG4-HMAC-SHA256 Credential=access/20260102/auto/storage/goog4_request, " +
		"SignedHeaders=host;x-goog-content-sha256;x-goog-date;x-goog-if-generation-match, " +
		"Signature=0d06123bab44cb32810b5a964e23cebf32dd628ae83b3ba1b078633468bb4f76"
	signForGoogle(r, testKeys)
	if r.Header.Get("Authorization") != want {
		t.Errorf("got %v", r.Header)
	}
}

func TestErrorsOfOneObject(t *testing.T) {
	for code, want := range map[string][2]bool{"InvalidObjectState": {true, false}, "AccessDenied": {false, true}, "KMS.DisabledException": {false, true},
		"InvalidAccessKeyId": {}} {
		_, store := newMock(t, func(_ int, w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) { refuse(w, 403, code) })
		err := calls["Get"](t.Context(), store)
		if _, suspect := errors.AsType[objectstore.SuspectError](err); [2]bool{errors.Is(err, objectstore.ErrUnreadable), suspect} != want {
			t.Errorf("%s: %v", code, err)
		}
	}
}
