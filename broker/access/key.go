package access

import (
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the signature of RocketMQ's clients
	"encoding"
	"errors"
	"fmt"
	"hash"
	"sync"
)

// KeySize is the size of a Key.
const KeySize = 2 * sha1.Size

// Key checks the signatures of a user. HMAC hashes a block that is made of the password before anything else, once for
// the inner and once for the outer hash: what the hashes are after it is all that signing needs, and does not give the
// password.
type Key [KeySize]byte

const (
	innerPad = 0x36
	outerPad = 0x5c
)

// A hash of package sha1 as it marshals itself: this, five words of state, a block, and the length of what came in.
const (
	sha1Magic = "sha\x01"
	stateAt   = len(sha1Magic)
	blockAt   = stateAt + sha1.Size
	lengthAt  = blockAt + sha1.BlockSize
	hashSize  = lengthAt + 8
)

// NewKey makes the key of a password.
func NewKey(password string) (k Key) {
	block := make([]byte, sha1.BlockSize)
	if len(password) > len(block) {
		sum := sha1.Sum([]byte(password)) //nolint:gosec // as HMAC has it
		copy(block, sum[:])
	} else {
		copy(block, password)
	}
	copy(k[:sha1.Size], padded(block, innerPad))
	copy(k[sha1.Size:], padded(block, outerPad))
	return k
}

// padded is the state of a hash after a block.
func padded(block []byte, pad byte) []byte {
	in := make([]byte, len(block))
	for i := range block {
		in[i] = block[i] ^ pad
	}
	h := sha1.New() //nolint:gosec // the signature of RocketMQ's clients
	h.Write(in)
	state, err := h.(encoding.BinaryMarshaler).MarshalBinary()
	if err != nil || len(state) != hashSize {
		panic(fmt.Sprintf("BUG: a hash marshals to %d bytes, %v", len(state), err))
	}
	return state[stateAt:blockAt]
}

// signer computes one signature at a time.
type signer struct {
	hash  hash.Hash
	text  []byte
	state [hashSize]byte
	sum   [sha1.Size]byte
}

var signers = sync.Pool{New: func() any {
	s := &signer{hash: sha1.New()} //nolint:gosec // the signature of RocketMQ's clients
	copy(s.state[:], sha1Magic)
	s.state[hashSize-1] = sha1.BlockSize
	return s
}}

// begin sets the hash to a state after one block.
func (s *signer) begin(state []byte) {
	copy(s.state[stateAt:], state)
	if err := s.hash.(encoding.BinaryUnmarshaler).UnmarshalBinary(s.state[:]); err != nil {
		panic(fmt.Sprintf("BUG: a hash cannot go on: %v", err))
	}
}

// Sign returns the HMAC-SHA1 of a text and a body. text appends the one to dst.
func (k *Key) Sign(text func(dst []byte) []byte, body []byte) (signature [sha1.Size]byte) {
	s := signers.Get().(*signer)
	defer signers.Put(s)
	s.begin(k[:sha1.Size])
	s.text = text(s.text[:0])
	s.hash.Write(s.text)
	s.hash.Write(body)
	inner := s.hash.Sum(s.sum[:0])
	s.begin(k[sha1.Size:])
	s.hash.Write(inner)
	copy(signature[:], s.hash.Sum(s.sum[:0]))
	return signature
}

// ErrSignature is a signature that does not fit the user's password.
var ErrSignature = errors.New("check signature failed")

// Check compares a signature with that of a text and a body, in constant time.
func (k *Key) Check(signature []byte, text func(dst []byte) []byte, body []byte) error {
	want := k.Sign(text, body)
	if !hmac.Equal(want[:], signature) {
		return ErrSignature
	}
	return nil
}
