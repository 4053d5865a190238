package objectstore

import (
	"context"
	"errors"
	"iter"
	"regexp"
)

// Store is a flat set of immutable objects. Names satisfy CheckName, and are relative to the configured bucket and
// prefix. Callers must not use both "a" and "a/b", because several stores keep objects as files. Every error names the
// object.
type Store interface {
	// Put writes an object with a single request that carries a checksum. It replaces an object of the same name, and does
	// not keep data.
	Put(ctx context.Context, name string, data []byte) error
	// PutIfAbsent is Put, but returns ErrExists if there is an object of that name.
	PutIfAbsent(ctx context.Context, name string, data []byte) error
	// Get returns length bytes from offset on, or fewer if the object ends earlier. Length is positive or ToEnd. The slice
	// is the caller's.
	Get(ctx context.Context, name string, offset, length int64) ([]byte, error)
	// Delete removes an object. A missing object is not an error.
	Delete(ctx context.Context, name string) error
	// List yields the objects whose names begin with prefix, ordered by name. An error ends the sequence.
	// Stores disagree on whether "a/b" comes before "a-b" and "a.b".
	List(ctx context.Context, prefix string) iter.Seq2[Object, error]
}

// ToEnd is the length with which Get reads the rest of an object.
const ToEnd = -1

// Object is an entry of a listing.
type Object struct {
	Name string
	Size int64
}

var (
	// ErrNotFound means that the store answered and has no such object. A missing bucket is a different error.
	ErrNotFound = errors.New("no such object")
	// ErrExists means that PutIfAbsent found an object. That may be the caller's own, from an attempt whose response was
	// lost.
	ErrExists = errors.New("the object exists")
	// ErrMisconfigured marks a failure that lasts until an operator acts, such as wrong credentials or a missing bucket.
	// To callers it is an outage like any other.
	ErrMisconfigured = errors.New("the object store is misconfigured")
	// ErrUnreadable means that the store works and has the object, but does not return it until an operator acts.
	ErrUnreadable = errors.New("it is in an archive storage class")
)

// SuspectError is a failure whose cause may be the one object, such as its permissions, its encryption key or its disk.
// Whether other objects can be read tells that from a failure of the store or of the credentials.
type SuspectError struct{ Err error }

func (e SuspectError) Error() string { return e.Err.Error() }

func (e SuspectError) Unwrap() error { return e.Err }

// Exists reports whether the error of a Get shows that the store has the object.
func Exists(err error) bool { return err == nil || errors.Is(err, ErrUnreadable) }

var validName = regexp.MustCompile(`^[\w-][\w.-]*(/[\w-][\w.-]*)*$`)

// CheckName accepts names that consist of parts separated by "/". A part has letters, digits and "-_.", and does not
// begin with a dot.
func CheckName(name string) error {
	if !validName.MatchString(name) {
		return errors.New(`invalid name: each part between slashes must consist of letters, digits and "-_.", and must not begin with a dot`)
	}
	return nil
}
