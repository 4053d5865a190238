package console

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// feeds has the responses that the streams of /v1/watch send. Streams that watch the same path with the same rights
// share a feed, so the cost does not grow with the number of open pages.
type feeds struct {
	mu  sync.Mutex
	all map[feedKey]*feed
}

// feedKey has everything that a response depends on. It includes the caller's token, because other nodes may grant that
// token more than this node does.
type feedKey struct {
	path                         string
	mayChange                    bool
	token, user, secret, anyNode string
	delegated, person            string
	host                         string // the host of a user, whose rules may depend on it
}

func (h *watchHandler) keyOf(r *http.Request) feedKey {
	header := r.Header
	key := feedKey{
		path:      r.URL.RequestURI(),
		mayChange: h.auth.addressRefusal(r, h.auth.identify(r, signatures{})) == nil,
		token:     header.Get("Authorization"),
		user:      header.Get(headerAccessKey),
		secret:    header.Get(headerSecretKey),
		anyNode:   header.Get(headerAnyNode),
		delegated: header.Get(headerDelegated),
		person:    header.Get(headerFor),
	}
	if key.user != "" {
		key.host = hostOf(r.RemoteAddr)
	}
	return key
}

// feed holds the latest response to one request while it has readers.
type feed struct {
	readers int // guarded by feeds.mu
	stop    context.CancelFunc
	ended   chan struct{}

	mu     sync.Mutex
	answer []byte        // nil until there is one
	newer  chan struct{} // closed when the response changes
}

// join returns the feed of a request, and starts it if needed. The caller must call leave when it stops reading.
func (h *watchHandler) join(r *http.Request) (f *feed, leave func()) {
	key := h.keyOf(r)
	h.feeds.mu.Lock()
	defer h.feeds.mu.Unlock()
	if f = h.feeds.all[key]; f == nil {
		ctx, stop := context.WithCancel(context.WithoutCancel(r.Context()))
		f = &feed{stop: stop, ended: make(chan struct{}), newer: make(chan struct{})}
		h.feeds.all[key] = f
		go h.poll(f, r.WithContext(ctx))
	}
	f.readers++
	return f, func() { h.feeds.leave(key, f) }
}

func (all *feeds) leave(key feedKey, f *feed) {
	all.mu.Lock()
	f.readers--
	last := f.readers == 0
	if last && all.all[key] == f {
		delete(all.all, key)
	}
	all.mu.Unlock()
	if last {
		f.stop()
		<-f.ended
	}
}

// invalidateAfter wraps the handler of a change, so that later streams do not join a feed from before the change.
// Existing feeds continue for their readers.
func (all *feeds) invalidateAfter(change http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		change(w, r)
		all.mu.Lock()
		defer all.mu.Unlock()
		clear(all.all)
	}
}

// poll repeats a request until its context ends. Each feed polls on its own, so an unresponsive node delays no other
// feed.
func (h *watchHandler) poll(f *feed, r *http.Request) {
	defer close(f.ended)
	for {
		began := time.Now()
		f.publish(h.render(r))
		pause := watchEvery
		if !h.local.waitsForPeers(r.URL.Path) {
			pause = max(pause, min(watchPause, watchShare*time.Since(began)))
		}
		select {
		case <-time.After(pause):
		case <-r.Context().Done():
			return
		}
	}
}

func (f *feed) publish(answer []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !bytes.Equal(answer, f.answer) {
		close(f.newer)
		f.answer, f.newer = answer, make(chan struct{})
	}
}

// latest returns the current response, and a channel that is closed when it changes.
func (f *feed) latest() ([]byte, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.answer, f.newer
}

// waitsForPeers reports whether a request spends its time waiting for other processes, rather than using this one's
// CPU.
func (l localMembers) waitsForPeers(path string) bool {
	if rest, ok := strings.CutPrefix(path, "/v1/groups/"); ok {
		group, _, _ := strings.Cut(rest, "/")
		if !slices.ContainsFunc(l, func(m Member) bool { return m.Status().Name == group }) {
			return true
		}
	}
	switch path {
	case nodesPath, healthPath, usersPath, "/v1/nameservers", "/v1/configurations":
		return true
	}
	return strings.HasSuffix(path, "/checking")
}
