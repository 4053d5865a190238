package brokers

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/sync/singleflight"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// SettingsMax bounds how many topics and how many groups are remembered. The least recently used is dropped, and asked
	// for again when it is needed.
	SettingsMax = 8192
	// settingsAge is the age at which cached settings are fetched again.
	settingsAge = 10 * time.Second
	// SettingsTime bounds how long a request waits for settings.
	SettingsTime = time.Second
	// StartTime bounds how long a starting client waits for its settings. The Java client gives up after 3 s.
	StartTime = 2500 * time.Millisecond
)

// settings caches the settings of topics or of consumer groups. A look-up never fails: while no broker answers, it
// returns the last answer, or else the default.
type settings[V any] struct {
	ask     func(ctx context.Context, name string) (V, error)
	unknown V
	asking  singleflight.Group

	mu    sync.Mutex
	known *simplelru.LRU[string, setting[V]]
}

type setting[V any] struct {
	value V
	asked time.Time
}

// NewSettings returns an empty cache that fetches settings with ask. unknown is the default.
func NewSettings[V any](unknown V, ask func(ctx context.Context, name string) (V, error)) *settings[V] {
	known, err := simplelru.NewLRU[string, setting[V]](SettingsMax, nil)
	if err != nil {
		panic(err) // only for a size that is not positive
	}
	return &settings[V]{ask: ask, unknown: unknown, known: known}
}

// Of returns the settings of name, at most settingsAge old if a broker answers.
func (s *settings[V]) Of(ctx context.Context, name string) V {
	last, ok := s.last(name)
	if ok && time.Since(last.asked) < settingsAge {
		return last.value
	}
	value, _ := s.renew(ctx, name, last)
	return value
}

// Cached is Of for a caller that must not wait. It returns the last answer, and refreshes an old one in the background.
// It waits only if there is no answer yet.
func (s *settings[V]) Cached(ctx context.Context, name string) V {
	last, ok := s.last(name)
	if !ok {
		return s.Of(ctx, name)
	}
	if time.Since(last.asked) >= settingsAge {
		ended, cancel := context.WithCancel(ctx)
		cancel()
		_, _ = s.renew(ended, name, last)
	}
	return last.value
}

// Sure returns the settings of name for a client that starts. The client keeps them until it ends, so they come from a
// broker that was asked after the call began. It waits for an election; only if no broker answers within StartTime does
// the last answer count.
func (s *settings[V]) Sure(ctx context.Context, name string) V {
	ctx, cancel := context.WithTimeout(ctx, StartTime)
	defer cancel()
	s.asking.Forget(CredentialsOf(ctx).Key() + name) // a question that is under way may be older than a change
	for {
		last, _ := s.last(name)
		value, err := s.renew(ctx, name, last)
		if err == nil || client.IsCode(err, protocol.NoPermission) {
			return value
		}
		select {
		case <-ctx.Done():
			return value
		case <-time.After(RetryPause):
		}
	}
}

// renew fetches the settings from a broker. If that fails, it returns the last answer and the error.
func (s *settings[V]) renew(ctx context.Context, name string, last setting[V]) (V, error) {
	asked := s.asking.DoChan(CredentialsOf(ctx).Key()+name, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), SettingsTime) // for all who wait
		defer cancel()
		value, err := s.ask(ctx, name)
		if err != nil {
			value = last.value
		}
		if !client.IsCode(err, protocol.NoPermission) { // one client's refusal must not fill the cache of all
			s.remember(name, value)
		}
		return value, err
	})
	select {
	case r := <-asked:
		return r.Val.(V), r.Err
	case <-ctx.Done():
		return last.value, ctx.Err()
	}
}

func (s *settings[V]) last(name string) (last setting[V], ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v, found := s.known.Get(name); found {
		return v, true
	}
	return setting[V]{value: s.unknown}, false
}

func (s *settings[V]) remember(name string, value V) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known.Add(name, setting[V]{value, time.Now()})
}
