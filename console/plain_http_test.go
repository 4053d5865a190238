package console

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/raftmq/raftmq/console/internal/connlimit"
)

func TestSecretsNeedTLS(t *testing.T) {
	header := func(name, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(name, value) }
	}
	older := &Credentials{Token: "secret", Trusted: []string{"localhost"}}
	for _, strict := range []bool{false, true} {
		s := New(Options{Brokers: []Member{&member{status: leading()}}, Token: "secret", SecretsNeedTLS: strict})
		for name, c := range map[string]struct {
			path    string
			prepare func(*http.Request)
			plain   int
		}{
			"password":      {"/v1/openapi.json", header(headerSecretKey, "x"), http.StatusForbidden},
			"token":         {"/v1/openapi.json", header("Authorization", "Bearer secret"), http.StatusForbidden},
			"older command": {"/v1/openapi.json", func(r *http.Request) { older.attach(r, nil) }, http.StatusOK},
			"browser":       {"/topics", header("Accept", "text/html"), http.StatusTemporaryRedirect},
			"probe":         {"/healthz", header("Accept", "text/html"), http.StatusOK},
		} {
			for _, scheme := range []string{"http", "https"} {
				r, w, want := httptest.NewRequest(http.MethodGet, scheme+"://localhost"+c.path, nil), httptest.NewRecorder(), http.StatusOK
				if c.prepare(r); strict && scheme == "http" {
					want = c.plain
				}
				if s.Handler().ServeHTTP(w, r); w.Code != want {
					t.Errorf("%s over %s, strict %t: status %d, want %d", name, scheme, strict, w.Code, want)
				}
			}
		}
	}
}

func TestTheConnectionLimitDoesNotHideTLS(t *testing.T) {
	issuer := httptest.NewTLSServer(nil)
	defer issuer.Close()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.TLS == nil {
			t.Error("the request is taken for plain HTTP")
		}
	}))
	s.Listener = connlimit.Listen(tls.NewListener(s.Listener, issuer.TLS), 1)
	s.Start()
	defer s.Close()
	resp, err := issuer.Client().Get("https://" + s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
}

func TestANodeProvesTheTokenWithoutSendingIt(t *testing.T) {
	h := New(Options{Token: "secret", SecretsNeedTLS: true}).handlers
	other := httptest.NewServer(h.auth.identified(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if c := callerOf(r); hasBearer(r) || !c.token || c.admin {
			t.Errorf("token sent: %t, proven: %t, taken for the client's: %t", hasBearer(r), c.token, c.admin)
		}
	})))
	defer other.Close()
	c := Client{Address: other.Listener.Addr().String(), Token: "secret", Credentials: h.peers.onBehalfOf(httptest.NewRequest(http.MethodGet, "/", nil))}
	resp, err := sendRequest(t.Context(), c, http.MethodPost, "/v1/drain", struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
}
