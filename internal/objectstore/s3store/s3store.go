package s3store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/raftmq/raftmq/internal/objectstore"
)

// Options say where the objects are.
type Options struct {
	Endpoint   string // "https://HOST[:PORT]" or "http://HOST[:PORT]", without the bucket
	Region     string
	Bucket     string
	Prefix     string // the directory of all objects, without a final slash; may be empty
	Addressing string // "path" or "virtual-host"; anything else chooses by the endpoint
	Provider   string // "s3", "oss", "cos" or "gcs"; empty: by the endpoint
	Keys       Keys
	Source     Source         // if set, it provides and renews the keys
	RootCAs    *x509.CertPool // nil: the system trust store
}

// Store implements objectstore.Store.
type Store struct {
	client    *minio.Core
	transport *transport
	endpoint  string
	bucket    string
	prefix    string // empty, or ends with a slash
	keys      keyring
	backoff   time.Duration // before the second attempt; it doubles for each further one
}

// New checks the options. It sends no request.
func New(o Options) (*Store, error) {
	endpoint, err := url.Parse(o.Endpoint)
	if err != nil || (endpoint.Scheme != "https" && endpoint.Scheme != "http") {
		return nil, errors.New("the endpoint is not an http or https URL")
	}
	if o.Region == "" { // minio-go would ask the store for it
		return nil, errors.New("the region is empty")
	}
	if err := s3utils.CheckValidBucketName(o.Bucket); err != nil {
		return nil, fmt.Errorf("bucket %q: %w", o.Bucket, err)
	}

	s := &Store{endpoint: o.Endpoint, bucket: o.Bucket, backoff: 200 * time.Millisecond}
	if o.Prefix != "" {
		s.prefix = o.Prefix + "/"
	}
	s.SetKeys(o.Keys, o.Source)

	s.transport = &transport{
		next:         newHTTPTransport(o.RootCAs),
		stallTimeout: stallTimeout,
		provider:     cmp.Or(o.Provider, providerOf(endpoint)),
		keys:         &s.keys,
		region:       o.Region,
	}
	s.client, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds:        credentials.New(&s.keys),
		Secure:       endpoint.Scheme == "https",
		Transport:    s.transport,
		Region:       o.Region,
		BucketLookup: bucketLookup(o.Addressing, endpoint),
		MaxRetries:   1, // one attempt: Store.retry also covers response bodies and conflicts
	})
	if err != nil {
		return nil, fmt.Errorf("endpoint %s: %w", o.Endpoint, err)
	}
	if s3utils.IsAmazonEndpoint(*endpoint) {
		s.transport.awsHost, s.transport.bucket = endpoint.Host, o.Bucket
	}
	return s, nil
}

// SetKeys replaces Options.Keys and Options.Source for all later requests.
func (s *Store) SetKeys(k Keys, source Source) { s.keys.set(k, source) }

// SetRootCAs replaces Options.RootCAs for all later requests.
func (s *Store) SetRootCAs(roots *x509.CertPool) { s.transport.replace(newHTTPTransport(roots)) }

// Versioning returns "Enabled" or "Suspended", or "" if the bucket has never kept versions.
func (s *Store) Versioning(ctx context.Context) (status string, err error) {
	err = s.retry(ctx, func() error {
		versioning, err := s.client.GetBucketVersioning(ctx, s.bucket)
		status = versioning.Status
		return err
	})
	return status, err
}

// onObject calls request with the key of an object until it succeeds or retry gives up.
func (s *Store) onObject(ctx context.Context, name string, request func(key string) error) error {
	err := objectstore.CheckName(name)
	if err == nil {
		err = s.retry(ctx, func() error { return request(s.prefix + name) })
	}
	if err != nil {
		return fmt.Errorf("object %s: %w", name, err)
	}
	return nil
}

// Put implements objectstore.Store.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.put(ctx, name, data, minio.PutObjectOptions{})
}

// PutIfAbsent implements objectstore.Store.
func (s *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	var o minio.PutObjectOptions
	o.SetMatchETagExcept("*")
	return s.put(ctx, name, data, o)
}

func (s *Store) put(ctx context.Context, name string, data []byte, o minio.PutObjectOptions) error {
	o.DisableContentSha256 = true // only turns off the aws-chunked encoding, which not all stores accept; the signature still covers the SHA-256
	md5Sum, shaSum := md5.Sum(data), sha256.Sum256(data)
	return s.onObject(ctx, name, func(key string) error {
		body := &revocableReader{data: data}
		defer body.revoke()
		_, err := s.client.PutObject(ctx, s.bucket, key, body, int64(len(data)), base64.StdEncoding.EncodeToString(md5Sum[:]), hex.EncodeToString(shaSum[:]), o)
		return err
	})
}

// Get implements objectstore.Store.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) (data []byte, err error) {
	var o minio.GetObjectOptions
	if length != objectstore.ToEnd {
		o.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+min(length-1, math.MaxInt64-offset)))
	} else if offset > 0 {
		o.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	err = s.onObject(ctx, name, func(key string) error {
		body, info, header, err := s.client.GetObject(ctx, s.bucket, key, o)
		if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return nil // the object ends before offset
		}
		if err != nil {
			return err
		}
		defer body.Close()
		data, err = readRange(body, info.Size, header.Get("Content-Range"), offset, length)
		return err
	})
	return data, err
}

// preallocateMax bounds the memory that the headers of a response can claim before its bytes arrive.
const preallocateMax = 128 << 20

// readRange reads the requested bytes from a response body of bodyBytes, which is -1 if the response does not say. A
// response without contentRange has the whole object: HTTP lets a server ignore Range, and OSS does so if the range
// ends beyond the object.
func readRange(body io.Reader, bodyBytes int64, contentRange string, offset, length int64) ([]byte, error) {
	skip, objectBytes := offset, bodyBytes
	if contentRange != "" {
		var first, last int64
		if _, err := fmt.Sscanf(contentRange, "bytes %d-%d/%d", &first, &last, &objectBytes); err != nil || first > offset {
			return nil, fmt.Errorf("the response has the range %q, but the request was for offset %d", contentRange, offset)
		}
		skip -= first
	}
	want := int64(0) // at least
	if objectBytes >= 0 {
		want = max(objectBytes-offset, 0)
	}
	if _, err := io.CopyN(io.Discard, body, skip); err != nil && err != io.EOF {
		return nil, err
	}
	if length != objectstore.ToEnd {
		want, body = min(want, length), io.LimitReader(body, length)
	}
	data := bytes.NewBuffer(make([]byte, 0, min(want, preallocateMax)+bytes.MinRead))
	if _, err := data.ReadFrom(body); err != nil {
		return nil, err
	}
	if int64(data.Len()) < want {
		return nil, io.ErrUnexpectedEOF
	}
	return data.Bytes(), nil
}

// Delete implements objectstore.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	err := s.onObject(ctx, name, func(key string) error { return s.client.RemoveObject(ctx, s.bucket, key, minio.RemoveObjectOptions{}) })
	if errors.Is(err, objectstore.ErrNotFound) {
		return nil
	}
	return err
}

// List implements objectstore.Store. After a failure it continues behind the last object that it has yielded.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		o := minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: true}
		list := func() error {
			for info := range s.client.ListObjectsIter(ctx, s.bucket, o) {
				if info.Err != nil {
					return info.Err
				}
				o.StartAfter = info.Key
				name := strings.TrimPrefix(info.Key, s.prefix)
				if objectstore.CheckName(name) != nil {
					continue // such as the "folders" of web consoles
				}
				if !yield(objectstore.Object{Name: name, Size: info.Size}, nil) {
					return nil
				}
			}
			return ctx.Err() // minio-go ends the listing without an error when ctx ends
		}

		// Only attempts without progress count, or a long listing might never end on a store that throttles.
		err := s.retry(ctx, func() error {
			for {
				before := o.StartAfter
				if err := list(); err == nil || o.StartAfter <= before {
					return err
				}
			}
		})
		if err != nil {
			yield(objectstore.Object{}, fmt.Errorf("objects %s*: %w", prefix, err))
		}
	}
}
