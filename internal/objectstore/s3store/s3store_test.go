package s3store

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/storetest"
)

// calls has each method of the store, for the object "a".
var calls = map[string]func(context.Context, *Store) error{
	"Put":         func(ctx context.Context, s *Store) error { return s.Put(ctx, "a", []byte("x")) },
	"PutIfAbsent": func(ctx context.Context, s *Store) error { return s.PutIfAbsent(ctx, "a-new", []byte("x")) },
	"Get":         func(ctx context.Context, s *Store) error { _, err := s.Get(ctx, "a", 2, 6); return err },
	"Delete":      func(ctx context.Context, s *Store) error { return s.Delete(ctx, "a") },
	"List":        func(ctx context.Context, s *Store) error { return storetest.ListError(ctx, s, "a") },
}

// expectFailure wants an error that contains text and says nothing about the object.
func expectFailure(t *testing.T, err error, text string, misconfigured bool) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), testKeys.Secret) ||
		errors.Is(err, objectstore.ErrMisconfigured) != misconfigured || errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrExists) {
		t.Errorf("got %v; want %q, misconfigured %t", err, text, misconfigured)
	}
}

func TestConformance(t *testing.T) {
	t.Run("S3", func(t *testing.T) {
		_, store := newMock(t, nil)
		storetest.Run(t, store)
	})
	t.Run("a server that ignores Range", func(t *testing.T) {
		_, store := newMock(t, func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			r.Header.Del("Range")
			serve(w, r)
		})
		storetest.Run(t, store)
	})
	t.Run("OSS", func(t *testing.T) {
		_, store := newMock(t, func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			switch {
			case r.Host != "bucket.oss.localhost":
				refuse(w, 403, "SecondLevelDomainForbidden")
			case r.Header.Get("If-None-Match") != "" || strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING"):
				refuse(w, 400, "NotImplemented")
			case (r.Header.Get("X-Oss-Forbid-Overwrite") != "") != strings.Contains(r.Header.Get("Authorization"), "x-oss-forbid-overwrite"):
				refuse(w, 403, "SignatureDoesNotMatch")
			default:
				serve(w, r)
			}
		}, func(o *Options) { o.Endpoint, o.Addressing = "http://oss.localhost", "virtual-host" })
		store.transport.provider = providerOSS
		storetest.Run(t, store)
	})
}

func TestErrorResponses(t *testing.T) {
	var cases sync.WaitGroup // they run side by side, because minio-go pauses after some failures
	for _, tt := range []struct {
		status        int
		code, want    string
		misconfigured bool
	}{
		{503, "SlowDown", "throttling", false},
		{429, "TooManyRequests", "throttling", false},
		{500, "InternalError", "HTTP 500", false},
		{409, "ConditionalRequestConflict", "concurrent request", false},
		{400, "BadDigest", "damaged", false},
		{502, "", "HTTP 502", false},
		{404, "", "does not come from an S3 server", false},
		{404, "NoSuchBucket", `the bucket "bucket" does not exist`, true},
		{403, "InvalidAccessKeyId", "access key is unknown", true},
		{403, "SignatureDoesNotMatch", "secret key is wrong", true},
		{403, "AccessDenied", "no permission", true},
		{400, "ExpiredToken", "session token", true},
		{403, "RequestTimeTooSkewed", "clocks", true},
		{400, "AuthorizationHeaderMalformed", "region", true},
		{400, "PublicEndpointForbidden", "-internal.aliyuncs.com", true},
		{501, "NotImplemented", "conditional writes", true},
	} {
		for method, call := range calls {
			for _, failures := range []int{1, attemptsMax} {
				m, store := newMock(t, func(n int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
					switch {
					case n > failures:
						serve(w, r)
					case tt.code == "":
						http.Error(w, "<html>a proxy</html>", tt.status)
					default:
						refuse(w, tt.status, tt.code)
					}
				})
				m.add("a")
				cases.Go(func() {
					if err := call(t.Context(), store); tt.misconfigured || failures == attemptsMax {
						expectFailure(t, err, tt.want, tt.misconfigured)
					} else if err != nil {
						t.Errorf("%s did not overcome one failure: %v", method, err)
					}
				})
			}
		}
	}
	cases.Wait()
}

func TestTruncatedResponsesAreErrors(t *testing.T) {
	for name, f := range map[string]fault{
		"the connection breaks": func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			sendHalf(w, r, serve, true)
			panic(http.ErrAbortHandler)
		},
		"the body ends properly, but early": func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
			sendHalf(w, r, serve, false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m, store := newMock(t, f)
			m.add("a")
			expectFailure(t, calls["Get"](t.Context(), store), "truncated", false)
			expectFailure(t, calls["List"](t.Context(), store), "truncated", false)
		})
	}
}

func TestWrongRangeIsAnError(t *testing.T) {
	m, store := newMock(t, func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		r.Header.Set("Range", "bytes=3-8")
		serve(w, r)
	})
	m.add("a")
	expectFailure(t, calls["Get"](t.Context(), store), "bytes 3-8/10", false)
}

func TestListContinuesAfterFailures(t *testing.T) {
	// Each failure follows a page, so that together they must not use up the attempts.
	m, store := newMock(t, func(n int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		if n%2 == 0 {
			refuse(w, 400, "TemporaryTrouble")
			return
		}
		serve(w, r)
	})
	want := strings.Split("abcdefghijklm", "")
	m.add(want...)
	m.add("folder/")
	if got := storetest.Names(t, store, ""); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestListThatIsCancelledBetweenPagesFails(t *testing.T) {
	m, store := newMock(t, nil)
	m.add("a", "b", "c")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var last error
	for _, last = range store.List(ctx, "") {
		cancel()
	}
	if !errors.Is(last, context.Canceled) {
		t.Errorf("the listing ended with %v", last)
	}
}

func TestLostResponseOfConditionalWriteGivesErrExists(t *testing.T) {
	_, store := newMock(t, func(n int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		if n == 1 {
			serve(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		serve(w, r)
	})
	if err := calls["PutIfAbsent"](t.Context(), store); !errors.Is(err, objectstore.ErrExists) {
		t.Errorf("got %v", err)
	}
}

func TestProbeNoticesIgnoredIfNoneMatch(t *testing.T) {
	_, store := newMock(t, func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		r.Header.Del("If-None-Match")
		serve(w, r)
	})
	expectFailure(t, objectstore.Probe(t.Context(), store, "probe"), "ignores conditional writes", true)
}

func TestStalledRequestsFail(t *testing.T) {
	for method, call := range calls {
		for _, midway := range []bool{false, true} {
			if midway && method != "Get" && method != "List" { // only these have a response body
				continue
			}
			t.Run(method, func(t *testing.T) {
				t.Parallel()
				m, store := newMock(t, func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
					if midway {
						sendHalf(w, r, serve, true)
					}
					<-t.Context().Done()
				})
				m.add("a")
				store.transport.stallTimeout = 20 * time.Millisecond
				expectFailure(t, call(t.Context(), store), "stalled", false)
			})
		}
	}
}

// slowLink moves one byte in each half of the stall timeout, and answers with the body of the request.
type slowLink struct{}

type slowReader struct {
	ctx  context.Context
	from io.Reader
}

func (r slowReader) Read(p []byte) (int, error) {
	select {
	case <-time.After(stallTimeout / 2):
		return r.from.Read(p[:1])
	case <-r.ctx.Done():
		return 0, context.Cause(r.ctx)
	}
}

func (slowLink) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(slowReader{r.Context(), r.Body})
	return &http.Response{StatusCode: 200, Body: io.NopCloser(slowReader{r.Context(), strings.NewReader(string(body))})}, err
}

func TestSlowRequestsDoNotCountAsStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		response, err := (&transport{next: slowLink{}, stallTimeout: stallTimeout}).RoundTrip(httptest.NewRequest("PUT", "/", strings.NewReader("0123456789")))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if body, err := io.ReadAll(response.Body); err != nil || string(body) != "0123456789" {
			t.Errorf("got %q, %v", body, err)
		}
	})
}

func TestSetKeysAppliesToTheNextRequest(t *testing.T) {
	_, store := newMock(t, func(_ int, w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=rotated/") {
			refuse(w, 403, "InvalidAccessKeyId")
			return
		}
		serve(w, r)
	})
	expectFailure(t, calls["Put"](t.Context(), store), "access key is unknown", true)
	store.SetKeys(Keys{Access: "rotated", Secret: "another"}, nil)
	if err := calls["Put"](t.Context(), store); err != nil {
		t.Error(err)
	}
}

// recorder answers without a network, and keeps the last request.
type recorder struct{ request *http.Request }

func (r *recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	r.request = request
	return httptest.NewRecorder().Result(), nil
}

func TestRequestsGoToTheConfiguredEndpoint(t *testing.T) {
	for _, tt := range []struct{ endpoint, addressing, url, header string }{
		{"https://s3.xx-new-9.amazonaws.com", "auto", "https://bucket.s3.xx-new-9.amazonaws.com/a-new", "if-none-match"},
		{"https://s3.xx-new-9.amazonaws.com", "path", "https://s3.xx-new-9.amazonaws.com/bucket/a-new", "if-none-match"},
		{"https://oss-xx-new-9.aliyuncs.com", "auto", "https://bucket.oss-xx-new-9.aliyuncs.com/a-new", "x-oss-forbid-overwrite"},
		{"https://cos.xx-new-9.myqcloud.com", "auto", "https://bucket.cos.xx-new-9.myqcloud.com/a-new", "x-cos-forbid-overwrite"},
		{"https://storage.googleapis.com", "auto", "https://bucket.storage.googleapis.com/a-new", "x-goog-if-generation-match"},
		{"http://localhost:1/", "auto", "http://localhost:1/bucket/a-new", "if-none-match"},
	} {
		store, err := New(Options{Endpoint: tt.endpoint, Region: "xx-new-9", Bucket: "bucket", Addressing: tt.addressing, Keys: testKeys})
		if err != nil {
			t.Fatal(err)
		}
		last := &recorder{}
		store.transport.next = last
		if err := calls["PutIfAbsent"](t.Context(), store); err != nil {
			t.Fatal(err)
		}
		if r := last.request; r.URL.String() != tt.url || r.Host != r.URL.Host || !strings.Contains(r.Header.Get("Authorization"), tt.header) {
			t.Errorf("%+v: sent %s with %v", tt, r.URL, r.Header)
		}
	}
}

func TestTLS(t *testing.T) {
	plain, _ := newMock(t, nil)
	server := httptest.NewUnstartedServer(http.HandlerFunc(plain.serve))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	put := func(endpoint string, roots *x509.CertPool) error {
		store, err := New(Options{Endpoint: endpoint, Region: "us-east-1", Bucket: "bucket", Keys: testKeys, RootCAs: roots})
		if err != nil {
			t.Fatal(err)
		}
		return calls["Put"](t.Context(), store)
	}
	roots := x509.NewCertPool()
	expectFailure(t, put(server.URL, roots), "ca_file", true)
	roots.AddCert(server.Certificate())
	if err := put(server.URL, roots); err != nil {
		t.Error(err)
	}
	expectFailure(t, put(strings.Replace(plain.url, "http:", "https:", 1), roots), "does not use TLS", true)
}
