package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// errorStatus is a response of a fake node that has only an HTTP status.
type errorStatus int

// unreachableGroup is the response about a broker group of which the node reaches no member.
type unreachableGroup struct{}

// resolve returns the status and the body of a fake response. A func() any is called for each request, and nil is
// forbidden.
func resolve(response any) (status int, body any) {
	switch r := response.(type) {
	case nil:
		return http.StatusForbidden, map[string]string{"error": "forbidden"}
	case func() any:
		return resolve(r())
	case errorStatus:
		return int(r), nil
	case unreachableGroup:
		return http.StatusNotFound, map[string]any{"error": "no member here", "sentence": map[string]string{"kind": "not_here"}}
	}
	return http.StatusOK, response
}

// fakeNode serves the console with fixed API responses, by path without the query, and returns its address. It is for
// data that would take a real cluster too long to produce. Its broker group is named g, unless /v1/session has a
// response. Any other path that a page watches is forbidden, so the page leaves that part out. Responses to other
// requests have keys such as "PUT /v1/topics/orders".
func fakeNode(t *testing.T, responses map[string]any) string {
	t.Helper()
	return freezableNode(t, responses, new(atomic.Bool))
}

// freezableNode is a fakeNode whose streams stay open but send nothing while frozen is set.
func freezableNode(t *testing.T, responses map[string]any, frozen *atomic.Bool) string {
	t.Helper()
	dist := filepath.Join("..", "..", "console", "web", "dist")
	mux := http.NewServeMux()
	mux.Handle("/assets/", http.FileServer(http.Dir(dist)))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, filepath.Join(dist, "index.html")) })
	mux.HandleFunc("/v1/", func(w http.ResponseWriter, r *http.Request) {
		response := responses[strings.TrimPrefix(r.Method+" "+r.URL.Path, "GET ")]
		if response == nil && r.URL.Path == "/v1/session" {
			response = json.RawMessage(`{"cluster":"c","groups":["g"]}`)
		}
		status, body := resolve(response)
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(body) // an error means that the page has gone
	})
	mux.HandleFunc("/v1/watch", func(w http.ResponseWriter, r *http.Request) {
		if frozen.Load() {
			<-r.Context().Done()
			return
		}
		sent := map[int]string{}
		send := func() {
			for i, watched := range r.URL.Query()["path"] {
				path, _, _ := strings.Cut(watched, "?")
				status, body := resolve(responses[path])
				data, err := json.Marshal(map[string]any{"status": status, "body": body})
				if err != nil {
					t.Error(err)
				}
				if sent[i] != string(data) {
					sent[i] = string(data)
					fmt.Fprintf(w, "event: %d\ndata: %s\n\n", i, data)
				}
			}
		}
		send()
		for keepAlive := time.Tick(time.Second); ; {
			w.(http.Flusher).Flush()
			select {
			case <-r.Context().Done():
				return
			case <-keepAlive:
			}
			if !frozen.Load() {
				send()
				fmt.Fprint(w, ":\n\n")
			}
		}
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close) // runs after the windows that were opened later have closed their streams
	return server.Listener.Addr().String()
}
