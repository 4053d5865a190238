package console

import (
	"crypto/subtle"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// known refuses requests by which a web page on this machine would read what is here: its own name can be made to resolve to loopback, and a browser
// hands it the answers then. Addresses, localhost and the machine's own name cannot be taken for that, nor who sends no name at all.
func (s *Server) known(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isLoopback(r.RemoteAddr) && !s.hasToken(r) && !s.isOwnName(r.Host) {
			reply(w, http.StatusForbidden, failure(say("not_this_host", "this machine is not known as {host}; ask by address, as localhost, or with the admin token", "host", r.Host)))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isOwnName reports whether the host that a request names is an address or a name of this machine.
func (s *Server) isOwnName(host string) bool {
	name := hostOf(host)
	_, err := netip.ParseAddr(name)
	return err == nil || name == "" || strings.EqualFold(name, "localhost") || strings.EqualFold(name, s.hostname)
}

// hasToken reports whether r carries the configured token.
func (s *Server) hasToken(r *http.Request) bool {
	given, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return ok && s.opts.Token != "" && subtle.ConstantTimeCompare([]byte(given), []byte(s.opts.Token)) == 1
}

// change wraps a handler of requests that change something with the check of invariant 1 and a longer time to answer.
func (s *Server) change(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if refusal := s.refusal(r); refusal != nil {
			reply(w, http.StatusForbidden, failure(refusal))
			return
		}
		// An answer within the usual time is what every other request owes; these last as long as Raft needs.
		http.NewResponseController(w).SetWriteDeadline(time.Now().Add(changeTimeout))
		h(w, r)
	}
}

// refusal says why r may not change anything, nil if it may.
func (s *Server) refusal(r *http.Request) *Sentence {
	switch {
	case s.hasToken(r):
		return nil
	case strings.HasPrefix(r.Header.Get("Authorization"), "Bearer "):
		return say("wrong_token", "the token is not the one of admin token_file")
	}
	if !isLoopback(r.RemoteAddr) {
		if s.opts.Token == "" {
			return say("only_loopback", "changes are allowed from loopback only; run the command on this node, or configure admin token_file")
		}
		return say("needs_token", "changes from other machines need the admin token: raftmq … --token-file FILE, or -c CLUSTER-FILE")
	}
	// The page of another site that is open on this machine could otherwise send its visitor's browser here: with an Origin, or under a name of its own
	// that resolves to loopback.
	if !sameOrigin(r) || !isLoopback(r.Host) {
		return say("other_site", "changes from the page of another site need the admin token")
	}
	return nil
}

// isLoopback reports whether the host of "host:port" (or a host alone) is loopback.
func isLoopback(address string) bool {
	host := hostOf(address)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// hostOf is the host of "host:port", or of a host alone.
func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return strings.Trim(address, "[]")
	}
	return host
}
