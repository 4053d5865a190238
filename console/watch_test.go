package console

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stream is what a page reads of the answer of /v1/watch.
type stream struct {
	*httptest.ResponseRecorder
	lines chan string
}

func (s *stream) Write(b []byte) (int, error) {
	s.lines <- string(b)
	return len(b), nil
}

// A node that hangs lets /v1/nodes wait for it: the rest of the page comes meanwhile, and what is seen of the nodes
// stays fresh.
func TestAHangingNodeHoldsUpNoPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{})
		s.handlers.watch.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == nodesPath {
				time.Sleep(peerTimeout)
			}
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `"`+time.Now().Format(time.RFC3339Nano)+`"`)
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		page := &stream{httptest.NewRecorder(), make(chan string, 1000)}
		var open sync.WaitGroup
		open.Go(func() {
			s.handlers.watch.watch(page, httptest.NewRequestWithContext(ctx, "GET", "/v1/watch?path=/v1/nodes&path=/v1/cluster", nil))
		})
		time.Sleep(peerTimeout / 2)
		synctest.Wait()
		if len(page.lines) != 1 || !strings.HasPrefix(<-page.lines, "event: 1\n") {
			t.Error("what the page shows beside the nodes waits for them")
		}
		time.Sleep(20 * time.Second)
		synctest.Wait()
		cancel()
		open.Wait()
		seen := 0
		for len(page.lines) > 0 {
			if strings.HasPrefix(<-page.lines, "event: 0\n") {
				seen++
			}
		}
		if seen != 5 { // each 4 s: 2 to look, 2 to rest
			t.Errorf("the nodes were shown %d times in 20 s", seen)
		}
	})
}

func TestAWatchedRequestThatPanicsIsAnswered(t *testing.T) {
	s := New(Options{})
	s.handlers.watch.handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("a fault") })
	if got := string(s.handlers.watch.render(httptest.NewRequest("GET", "/v1/cluster", nil))); got != `{"status":500,"body":null}` {
		t.Errorf("got %s", got)
	}
}

func TestOpenPagesLeaveConnectionsForProbes(t *testing.T) {
	s := New(Options{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // a stream that is let in ends at once
	ask := func() *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		s.handlers.watch.watch(w, httptest.NewRequestWithContext(ctx, "GET", "/v1/watch?path=/v1/cluster", nil))
		return w
	}
	s.handlers.watch.streams.Store(streamsMax)
	if w := ask(); w.Code != http.StatusServiceUnavailable || w.Header().Get("Connection") != "close" {
		t.Errorf("one too many: %d %v", w.Code, w.Header())
	}
	s.handlers.watch.streams.Store(streamsMax - 1)
	if w := ask(); w.Code != http.StatusOK || s.handlers.watch.streams.Load() != streamsMax-1 {
		t.Errorf("the last: %d %s, then %d are open", w.Code, w.Body, s.handlers.watch.streams.Load())
	}
}

// Two hundred pages that show the same cost one answer each time; who may see less gets an answer of its own.
func TestOpenPagesShareAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{})
		var mu sync.Mutex
		made := map[string]int{}
		s.handlers.watch.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			made[r.RemoteAddr]++
			mu.Unlock()
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `"`+time.Now().Format(time.RFC3339Nano)+`"`)
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var open sync.WaitGroup
		pages := make([]*stream, 0, streamsMax)
		watch := func(remote string) {
			page := &stream{httptest.NewRecorder(), make(chan string, 1000)}
			pages = append(pages, page)
			r := httptest.NewRequestWithContext(ctx, "GET", "/v1/watch?path=/v1/cluster", nil)
			r.RemoteAddr, r.Host = remote, "127.0.0.1:8082"
			open.Go(func() { s.handlers.watch.watch(page, r) })
			synctest.Wait()
		}
		for range streamsMax - 1 {
			watch("127.0.0.1:1")
		}
		watch("192.0.2.1:1")
		time.Sleep(9 * time.Second)
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		for i, page := range pages {
			if len(page.lines) < 5 {
				t.Errorf("page %d got %d lines", i, len(page.lines))
			}
		}
		if made["127.0.0.1:1"] != 5 || made["192.0.2.1:1"] != 5 {
			t.Errorf("answers made in 9 s: %v, want 5 for each kind of reader", made)
		}
		cancel()
		open.Wait()
		if len(s.handlers.watch.feeds.all) != 0 {
			t.Errorf("%d answers are made for nobody", len(s.handlers.watch.feeds.all))
		}
	})
}

// switched is a Drainer that is safe as soon as it is drained.
type switched struct{ drained atomic.Bool }

func (s *switched) Drain()         { s.drained.Store(true) }
func (s *switched) Undrain()       { s.drained.Store(false) }
func (s *switched) Drained() Drain { return Drain{Safe: s.drained.Load()} }

// A page that asks again after a change is shown what it has changed, although other pages show the same. Those follow
// at their pace.
func TestAPageSeesItsChangeAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Drainer: &switched{}})
		var open sync.WaitGroup
		ask := func(ctx context.Context, w http.ResponseWriter, method, path string) {
			r := httptest.NewRequestWithContext(ctx, method, path, nil)
			r.RemoteAddr, r.Host = "127.0.0.1:1", "127.0.0.1:8082"
			open.Go(func() { s.Handler().ServeHTTP(w, r) })
			synctest.Wait()
		}
		watch := func() (lines chan string, leave func()) {
			ctx, cancel := context.WithCancel(t.Context())
			page := &stream{httptest.NewRecorder(), make(chan string, 1000)}
			ask(ctx, page, "GET", "/v1/watch?path=/v1/drain")
			return page.lines, func() { cancel(); synctest.Wait() }
		}
		for _, tt := range []struct{ method, want string }{{"POST", `"safe":true`}, {"DELETE", `"safe":false`}} {
			other, leaveOther := watch()
			ask(t.Context(), httptest.NewRecorder(), tt.method, "/v1/drain")
			own, leaveOwn := watch()
			if first := <-own; !strings.Contains(first, tt.want) {
				t.Errorf("after %s the page is shown %q", tt.method, first)
			}
			for !strings.Contains(<-other, tt.want) {
			}
			leaveOther()
			if len(s.handlers.watch.feeds.all) != 1 {
				t.Errorf("%d answers can be shared, want that of the page that stays", len(s.handlers.watch.feeds.all))
			}
			leaveOwn()
		}
		open.Wait()
	})
}

// A token opens more at other nodes than being on this machine does, so that who has it shares no answer with who has
// none.
func TestATokenIsNotLentToOtherPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Token: "secret"})
		s.handlers.watch.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `"`+r.Header.Get("Authorization")+`"`)
		})
		ctx, cancel := context.WithCancel(t.Context())
		var open sync.WaitGroup
		for _, token := range []string{"Bearer secret", ""} {
			page := &stream{httptest.NewRecorder(), make(chan string, 10)}
			r := httptest.NewRequestWithContext(ctx, "GET", "/v1/watch?path=/v1/groups/Elsewhere/clients", nil)
			r.RemoteAddr, r.Host = "127.0.0.1:1", "127.0.0.1:8082"
			if token != "" {
				r.Header.Set("Authorization", token)
			}
			open.Go(func() { s.handlers.watch.watch(page, r) })
			if got, want := <-page.lines, `"body":"`+token+`"`; !strings.Contains(got, want) {
				t.Errorf("with %q a page is shown %s, want %s", token, got, want)
			}
		}
		cancel()
		open.Wait()
	})
}

// The overview of a user who may not see the cluster asks for four things of each of 16 broker groups, and for three of
// the cluster.
func TestStreamHasRoomForTheLargestPage(t *testing.T) {
	c := startCluster(t, "", "g")
	resp := c.open(c.nodes[0], anonymous, "GET", "/v1/watch?"+strings.Repeat("&path=/v1/session", 4*16+3)[1:], "")
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("got %s", resp.Status)
	}
}
