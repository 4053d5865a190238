package s3store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	rereadInterval = time.Minute      // between two fetches of keys that do not say when they expire
	fetchPause     = 5 * time.Second  // the shortest time between two fetches
	fetchTimeout   = 30 * time.Second // after which a fetch is abandoned
)

// Keys are the credentials that sign requests.
type Keys struct {
	Access, Secret string
	Token          string    // the session token of temporary keys
	Expires        time.Time // zero if unknown
}

func (k Keys) usable() bool {
	return k.Access != "" && k.Secret != "" && (k.Expires.IsZero() || time.Now().Before(k.Expires))
}

// redact hides the secrets in a text from a server.
func redact(text string, secrets ...string) string {
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "********")
		}
	}
	return text
}

// keyring has the current keys, and renews them in the background when half of their life is over. The cache of
// minio-go would make every request wait for a renewal, and fail with it although the old keys are still valid.
type keyring struct {
	mu       sync.Mutex
	source   Source // nil if the keys are fixed
	keys     Keys
	failure  error // the error of the last fetch
	fetched  time.Time
	renewAt  time.Time
	fetching chan struct{} // closed at the end of the running fetch; nil if there is none
}

func (r *keyring) set(keys Keys, source Source) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keys = keys
	r.source = source
	r.fetched = time.Time{}
	r.renewAt = time.Time{}
	r.fetching = nil
}

func (r *keyring) current() Keys {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.keys
}

// renewSoon is for keys that the store has refused.
func (r *keyring) renewSoon() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.renewAt = time.Time{}
}

// ensure starts a renewal if one is due, and waits for it only if there are no usable keys.
func (r *keyring) ensure(ctx context.Context) error {
	for {
		fetching, err := r.check()
		if fetching == nil {
			return err
		}
		select {
		case <-fetching:
		case <-ctx.Done():
			return fmt.Errorf("no credentials yet: %w", ctx.Err())
		}
	}
}

// check returns the fetch to wait for, or else the result of ensure.
func (r *keyring) check() (<-chan struct{}, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.source != nil && r.fetching == nil && !time.Now().Before(r.renewAt) && time.Since(r.fetched) >= fetchPause {
		r.fetching = make(chan struct{})
		go r.fetch(r.source, r.fetching)
	}
	switch {
	case r.source == nil || r.keys.usable():
		return nil, nil
	case r.failure != nil:
		return r.fetching, fmt.Errorf("no credentials: %w", r.failure)
	}
	return r.fetching, errors.New("the credentials have expired")
}

func (r *keyring) fetch(source Source, done chan struct{}) {
	var once sync.Once
	finish := func(keys Keys, err error) {
		once.Do(func() { r.finish(done, keys, err) })
	}
	// The providers of minio-go take no context.
	timer := time.AfterFunc(fetchTimeout, func() { finish(Keys{}, fmt.Errorf("their source has not answered for %v", fetchTimeout)) })
	defer timer.Stop()
	finish(source())
}

func (r *keyring) finish(done chan struct{}, keys Keys, err error) {
	defer close(done)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fetching != done { // the source was replaced
		return
	}
	if err == nil && !keys.usable() {
		err = errors.New("their source has returned keys that are empty or have expired")
	}
	r.fetching = nil
	r.fetched = time.Now()
	r.failure = err
	if err != nil {
		return
	}
	r.keys, r.renewAt = keys, r.fetched.Add(rereadInterval)
	if !keys.Expires.IsZero() {
		r.renewAt = r.fetched.Add(time.Until(keys.Expires) / 2)
	}
}

// IsExpired makes minio-go ask for the keys of each request.
func (r *keyring) IsExpired() bool { return true }

func (r *keyring) Retrieve() (credentials.Value, error) {
	k := r.current()
	return credentials.Value{
		AccessKeyID:     k.Access,
		SecretAccessKey: k.Secret,
		SessionToken:    k.Token,
		SignerType:      credentials.SignatureV4,
	}, nil
}

func (r *keyring) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return r.Retrieve()
}
