package backup

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/internal/objectstore"
)

// Every object has this envelope. Integers are big-endian.
//
//	0  "RMQB"
//	4  u16  version 1
//	6  u16  length of the name
//	8       the object's name, then its payload, then the SHA-256 of all that
const (
	magic       = "RMQB"
	version     = 1
	headerBytes = 8
)

// ObjectError means that an object is missing, damaged or not of this backup. Trying again does not help.
type ObjectError struct {
	Name string
	Err  error
}

func (e *ObjectError) Error() string { return fmt.Sprintf("object %s: %v", e.Name, e.Err) }

func (e *ObjectError) Unwrap() error { return e.Err }

var errMissing = errors.New("it is missing")

func seal(name string, payload []byte) []byte {
	b := append(make([]byte, 0, headerBytes+len(name)+len(payload)+sha256.Size), magic...)
	b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, version), uint16(len(name)))
	b = append(append(b, name...), payload...)
	sum := sha256.Sum256(b)
	return append(b, sum[:]...)
}

// unseal returns the payload of the object called name. It aliases b.
func unseal(name string, b []byte) ([]byte, error) {
	if len(b) < headerBytes+sha256.Size || string(b[:len(magic)]) != magic {
		return nil, errors.New("it is not part of a raftmq backup")
	}
	if v := binary.BigEndian.Uint16(b[4:]); v != version {
		return nil, fmt.Errorf("it has format %d and this program knows format %d: use a newer raftmq", v, version)
	}
	end, nameEnd := len(b)-sha256.Size, headerBytes+int(binary.BigEndian.Uint16(b[6:]))
	if nameEnd > end || sha256.Sum256(b[:end]) != [sha256.Size]byte(b[end:]) {
		return nil, errors.New("it is damaged: the checksum does not match")
	}
	if own := string(b[headerBytes:nameEnd]); own != name {
		return nil, fmt.Errorf("it is a copy of another object, %q", own)
	}
	return b[nameEnd:end], nil
}

// A request may take requestTimeout, and an upload as much longer as it needs at slowestRate, in bytes per second. The
// limit keeps a connection that hangs from stopping the backup.
const (
	requestTimeout = 30 * time.Second
	slowestRate    = 256 << 10
)

func put(ctx context.Context, s objectstore.Store, name string, payload []byte) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout+time.Duration(len(payload)/slowestRate)*time.Second)
	defer cancel()
	return s.Put(ctx, name, seal(name, payload))
}

// get returns the payload of an object. The error is an *ObjectError unless the store has failed.
func get(ctx context.Context, s objectstore.Store, name string) ([]byte, error) {
	b, err := s.Get(ctx, name, 0, objectstore.ToEnd)
	if errors.Is(err, objectstore.ErrNotFound) {
		return nil, &ObjectError{name, errMissing}
	}
	if errors.Is(err, objectstore.ErrUnreadable) {
		return nil, &ObjectError{name, objectstore.ErrUnreadable}
	}
	if err != nil {
		return nil, err
	}
	if b, err = unseal(name, b); err != nil {
		return nil, &ObjectError{name, err}
	}
	return b, nil
}
