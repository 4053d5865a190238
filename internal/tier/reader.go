package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/raftmq/raftmq/internal/objectstore"
)

const (
	// fetchesMax bounds the requests to the store. Read-ahead uses half of them at most.
	fetchesMax = 64
	// fetchTimeout bounds one fetch, including its wait for a turn.
	fetchTimeout = 30 * time.Second
	// awaitsMax bounds the calls of Await that keep pages in the cache. Further calls wait for a turn.
	awaitsMax = 64
	// RetryPause is how long reads get the error of a failed fetch before the store is asked again.
	RetryPause = time.Second
	// tailBytes is how much of the end of an index is fetched in the hope that it has the whole root page.
	tailBytes = 8 << 10
)

// ReaderOptions configure a Reader.
type ReaderOptions struct {
	Store      objectstore.Store // nil: every read fails with ErrUnavailable
	CacheBytes int64             // only the pages that running reads need may exceed it
	// OnDamage, if set, is called when a fetch finds a damaged or missing object. It must not block.
	OnDamage func(*DamagedError)
	// OnFailure, if set, is called when the store fails to return an object for any other reason. It must not block.
	OnFailure func(object string, err error)
}

// Reader fetches and caches the pages of archives. All its methods may be called concurrently.
type Reader struct {
	opts    ReaderOptions
	decoder *zstd.Decoder
	cache   cache
	fetches chan struct{} // semaphore
	awaits  chan struct{} // semaphore

	ctx     context.Context // the context of all fetches, which outlive the reads that started them
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// NewReader returns a Reader. It has goroutines only while it fetches.
func NewReader(o ReaderOptions) *Reader {
	r := &Reader{opts: o, fetches: make(chan struct{}, fetchesMax), awaits: make(chan struct{}, awaitsMax)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.cache.init(o.CacheBytes, func(e *entry) { r.running.Go(func() { r.fetch(e) }) })
	if o.Store == nil {
		r.cache.close(fmt.Errorf("%w: this member's configuration has no tier", ErrUnavailable))
		return r
	}
	var err error
	if r.decoder, err = zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderMaxMemory(rawSizeMax)); err != nil {
		panic("BUG: options of the zstd decoder: " + err.Error())
	}
	return r
}

// Close ends all fetches. Later reads fail with ErrUnavailable.
func (r *Reader) Close() {
	r.cache.close(fmt.Errorf("%w: the reader is closed", ErrUnavailable))
	r.cancel()
	r.running.Wait()
}

// Await calls try until it returns something other than a miss, and returns that. Between the calls it fetches the
// pages of all the misses that the error wraps. If the store delivers none of them, or ctx ends, it returns
// ErrUnavailable. A damaged page is left to try, which may manage without it.
//
// What it has fetched stays in the cache until it returns. So each call of try gets further than the one before,
// however small the cache is and whatever other readers do. try should therefore need few pages; use [View.Waiting] for
// long reads. try must not call Await.
func (r *Reader) Await(ctx context.Context, try func() error) error {
	missing := try()
	if !IsMiss(missing) {
		return missing
	}
	select {
	case r.awaits <- struct{}{}:
		defer func() { <-r.awaits }()
	case <-ctx.Done():
		return appendMissing(nil, missing)[0].unavailable(context.Cause(ctx))
	}

	var pinned []*entry
	defer func() { r.cache.unpin(pinned...) }()
	for IsMiss(missing) {
		if ctx.Err() != nil {
			return appendMissing(nil, missing)[0].unavailable(context.Cause(ctx))
		}
		first := len(pinned)
		for _, a := range appendMissing(nil, missing) {
			pinned = append(pinned, r.cache.pin(a))
		}
		var failure error
		fetched := false
		for _, e := range pinned[first:] {
			if _, err := e.wait(ctx); err == nil || IsDamage(err) {
				fetched = true
			} else if failure == nil {
				failure = err
			}
		}
		if !fetched {
			return failure
		}
		missing = try()
	}
	return missing
}

func (r *Reader) fetch(e *entry) {
	ctx, cancel := context.WithTimeout(r.ctx, fetchTimeout)
	defer cancel()
	var p *page
	var err error
	select {
	case r.fetches <- struct{}{}:
		p, err = r.load(ctx, e.address)
		<-r.fetches
	case <-ctx.Done():
		err = e.address.unavailable(ctx.Err())
	}
	if damage, ok := errors.AsType[*DamagedError](err); ok && r.opts.OnDamage != nil {
		r.opts.OnDamage(damage)
	}
	r.cache.complete(e, p, err)
}

// load reads, verifies and decodes a page.
func (r *Reader) load(ctx context.Context, a address) (*page, error) {
	if a.indexBytes > 0 {
		return r.loadRoot(ctx, a)
	}
	b, err := r.get(ctx, a, int64(a.ref.offset), int64(a.ref.size))
	if err != nil {
		return nil, err
	}
	if b, err = unpack(r.decoder, a.ref, b); err != nil {
		return nil, a.damaged("%w", err)
	}
	if a.isBlock {
		return &page{block: b}, nil
	}
	p, err := decodePage(b)
	if err != nil || p.columns != columnsOf[a.kind] {
		return nil, a.damaged("%w at %d", errMalformed, a.ref.offset)
	}
	return p, nil
}

func (r *Reader) loadRoot(ctx context.Context, a address) (*page, error) {
	size := min(a.indexBytes, tailBytes)
	tail, err := r.get(ctx, a, a.indexBytes-size, size)
	if err != nil {
		return nil, err
	}
	if size, err = rootSize(tail); err != nil {
		return nil, a.damaged("%w", err)
	}
	if size = min(size, a.indexBytes); size > int64(len(tail)) {
		if tail, err = r.get(ctx, a, a.indexBytes-size, size); err != nil {
			return nil, err
		}
	}
	root, err := decodeRoot(tail[max(int64(len(tail))-size, 0):], a.ref.checksum)
	if err != nil {
		return nil, a.damaged("%w", err)
	}
	return root, nil
}

// get tells the failure of one object from that of the store. The object is to blame if the store says so, or if the
// store refuses it both before and after returning another object.
func (r *Reader) get(ctx context.Context, a address, offset, length int64) ([]byte, error) {
	b, err := r.opts.Store.Get(ctx, a.objectName(), offset, length)
	if isSuspect(err) {
		if _, other := r.opts.Store.Get(ctx, a.archive.OwnerName(1), 0, objectstore.ToEnd); objectstore.Exists(other) {
			if b, err = r.opts.Store.Get(ctx, a.objectName(), offset, length); isSuspect(err) {
				return nil, a.damaged("the store returns other objects, but not this one: %v", err)
			}
		}
	}
	switch {
	case errors.Is(err, objectstore.ErrNotFound):
		return nil, a.damaged("%w", objectstore.ErrNotFound)
	case errors.Is(err, objectstore.ErrUnreadable):
		return nil, a.damaged("%w", cmp.Or(errors.Unwrap(err), err)) // without the object's name
	case err != nil:
		if r.opts.OnFailure != nil {
			r.opts.OnFailure(a.objectName(), err)
		}
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return b, nil
}

func isSuspect(err error) bool {
	_, ok := errors.AsType[objectstore.SuspectError](err)
	return ok
}
