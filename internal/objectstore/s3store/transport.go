package s3store

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/resolve"
)

// stallTimeout limits the time without progress, not that of a request: a large object may take long on a slow link.
const stallTimeout = 30 * time.Second

func newHTTPTransport(roots *x509.CertPool) *http.Transport {
	dial := resolve.DialWithin(5 * time.Second)
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) },
		TLSClientConfig:     &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true,
	}
}

// transport does what minio-go has no option for.
type transport struct {
	mu              sync.Mutex // guards next
	next            http.RoundTripper
	stallTimeout    time.Duration
	provider        string // "" if unknown
	awsHost, bucket string // set if the store is Amazon S3
	keys            *keyring
	region          string
}

func (t *transport) current() http.RoundTripper {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.next
}

// replace leaves the connections of the previous transport to their idle timeout.
func (t *transport) replace(next http.RoundTripper) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.next = next
}

func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	// net/http returns the cause as the error of the request or of its body.
	timer := time.AfterFunc(t.stallTimeout, func() { cancel(fmt.Errorf("it stalled for %v", t.stallTimeout)) })
	progress := func() { timer.Reset(t.stallTimeout) }
	finish := func() {
		timer.Stop()
		cancel(nil)
	}
	request = request.Clone(ctx)
	if request.Body != nil {
		request.Body = &watchedBody{request.Body, progress, func() {}}
	}
	response, err := t.current().RoundTrip(t.adapt(request))
	if err != nil {
		finish()
		return nil, err
	}
	progress()
	response.Body = &watchedBody{response.Body, progress, finish}
	if response.StatusCode == http.StatusNotFound {
		return checkNotFound(response)
	}
	return response, nil
}

// checkNotFound refuses a 404 response that is not an S3 error, because minio-go would report it as NoSuchKey
// (invariant 2).
func checkNotFound(response *http.Response) (*http.Response, error) {
	body, err := io.ReadAll(io.LimitReader(response.Body, 64<<10))
	response.Body.Close()
	if err != nil {
		return nil, err
	}
	var s3Error struct {
		XMLName xml.Name `xml:"Error"`
		Code    string
	}
	if xml.Unmarshal(body, &s3Error) != nil || s3Error.Code == "" {
		return nil, errors.New("the response is a 404 page that does not come from an S3 server")
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// watchedBody reports each read, and its end.
type watchedBody struct {
	body            io.ReadCloser
	onRead, onClose func()
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if n > 0 {
		b.onRead()
	}
	return n, err
}

func (b *watchedBody) Close() error {
	defer b.onClose()
	return b.body.Close()
}

// revocableReader is the body of a PUT. net/http can go on reading a body after the request has failed, when the data
// is the caller's again.
type revocableReader struct {
	mu      sync.Mutex
	data    []byte
	revoked bool
}

func (r *revocableReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case len(r.data) == 0:
		return 0, io.EOF
	case r.revoked:
		return 0, io.ErrClosedPipe
	}
	n := copy(p, r.data)
	r.data = r.data[n:]
	return n, nil
}

func (r *revocableReader) revoke() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.revoked = true
}
