package console

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// A signature proves that the sender of a request knows a secret without disclosing the secret. Commands and nodes sign
// their requests, so that no password leaves them and the token goes only to addresses that an operator has named. A
// signature covers one request, and is valid for signatureWindow.
const (
	headerSignature = "X-Raftmq-Signature" // KIND=HEX, separated by commas
	headerTime      = "X-Raftmq-Time"      // seconds since 1970
	headerUser      = "X-Raftmq-User"      // query-escaped name of the user who signed
	// headerFor has the host of the client on whose behalf a node sends a request. It is trusted only with the token or a
	// signature by the Raft secret.
	headerFor = "X-Raftmq-For"
	// headerDelegated marks a request that a node sends on behalf of a client without the token. The node's own token then
	// does not replace a login.
	headerDelegated = "X-Raftmq-Delegated"

	// signatureWindow is how far the clocks of sender and receiver may differ.
	signatureWindow = 15 * time.Minute
)

// Kinds of signatures, by their key.
const (
	signedWithToken = "token" // the admin token
	signedByUser    = "user"  // the access.Key of a user
	signedByNode    = "node"  // a secret that nodes share
)

// signedText is what the signatures of a request cover.
func signedText(r *http.Request, body []byte) []byte {
	h := r.Header
	return fmt.Appendf(nil, "%s %q %q %q %q %q %x", r.Method, r.URL.RequestURI(), h.Get(headerTime), h.Get(headerUser),
		h.Get(headerFor), h.Get(headerDelegated), sha256.Sum256(body))
}

// sign returns one element of headerSignature.
func sign(kind string, key, text []byte) string {
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "raftmq admin port %s\n%s", kind, text)
	return kind + "=" + hex.EncodeToString(mac.Sum(nil))
}

// signatures are those of a received request. The zero value verifies nothing.
type signatures struct {
	text    []byte
	given   []string
	expired bool
}

func readSignatures(r *http.Request, body []byte, now time.Time) signatures {
	seconds, err := strconv.ParseInt(r.Header.Get(headerTime), 10, 64)
	if err != nil || now.Sub(time.Unix(seconds, 0)).Abs() > signatureWindow {
		return signatures{expired: true}
	}
	return signatures{text: signedText(r, body), given: strings.Split(r.Header.Get(headerSignature), ",")}
}

// verify reports whether the request has a signature of a kind that was made with key. An empty key verifies nothing.
func (s *signatures) verify(kind string, key []byte) bool {
	if len(key) == 0 || len(s.given) == 0 {
		return false
	}
	want := []byte(sign(kind, key, s.text))
	for _, given := range s.given {
		if hmac.Equal([]byte(given), want) {
			return true
		}
	}
	return false
}
