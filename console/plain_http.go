package console

import (
	"net/http"
	"strings"
)

// refusePlainSecrets answers a request that must use TLS and does not, and reports whether it did. A browser is
// redirected before it shows the login form. A signed request may have the token too, as those of older commands do.
func refusePlainSecrets(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case r.TLS != nil:
		return false
	case r.Header.Get(headerSecretKey) != "" || hasBearer(r) && r.Header.Get(headerSignature) == "":
		http.Error(w, "passwords and the admin token are accepted only over TLS; use https://"+r.Host, http.StatusForbidden)
	case r.Method == http.MethodGet && strings.Contains(r.Header.Get("Accept"), "text/html"):
		http.Redirect(w, r, "https://"+r.Host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	default:
		return false
	}
	return true
}
