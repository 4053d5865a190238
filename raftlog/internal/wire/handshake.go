package wire

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// Before the first Raft byte both sides prove that they know the secret (design D8). The dialling side proves first, so that
// nobody without the secret gets a code to work on.
//
//	→ hello      u16 length | "RMQH" u8 version u8 purpose nonce[32] lineage[16] u8+group u8+from u8+to u8+address of from standing
//	← challenge  u16 length | u8 version nonce[32] u8+server id standing
//	→ proof      HMAC-SHA256(secret, "client" hello challenge)
//	← verdict    u16 length | u8 code u8+reason HMAC-SHA256(secret, "server" hello challenge code reason)
//
// A standing is four u64: process, held, term, commit (standing.go). A nonce says which feature level its sender knows (level.go). The codes cover both nonces, the group's lineage and both server ids. For the purpose bootstrap the lineage is not compared: an
// empty member proves itself by the secret alone (design D14). What is sent after the handshake is not encrypted.
const (
	handshakeMagic   = "RMQH"
	handshakeVersion = 3
	handshakeMax     = 1024
	nonceBytes       = 32
	handshakeTimeout = 5 * time.Second
)

// purpose says what a connection carries; each has its own, so that none waits behind another.
type purpose uint8

const (
	purposeHeartbeat purpose = iota + 1
	purposeVote              // votes, pre-votes, TimeoutNow
	purposeAppend            // AppendEntries, pipelined or not
	purposeInstall
	purposeBootstrap
	purposeStream
	purposeImage // copies of images that are damaged elsewhere
	purposeGuest // a stream from outside the group (guest.go)
	purposes
)

func (p purpose) String() string {
	return [...]string{"", "heartbeat", "vote", "append", "install", "bootstrap", "stream", "image", "guest", ""}[min(p, purposes)]
}

// raft reports whether the connection carries Raft traffic, which the watchdog stops while storage is stalled.
func (p purpose) raft() bool {
	return p == purposeHeartbeat || p == purposeVote || p == purposeAppend
}

type verdictCode uint8

const (
	verdictWelcome verdictCode = iota
	verdictBadProof
	verdictWrongGroup
	verdictWrongLineage
	verdictWrongMember
	verdictUnavailable
	verdictForgot
	verdictTwin
	verdictTooOld
)

// Errors of a handshake as the dialling side sees them.
var (
	errHandshake = errors.New("handshake")
	errRemote    = errors.New("member refused the request")
	errDeposed   = errors.New("this member does not lead any more")

	// ErrRefused may be wrapped by the error of a Config.Dial that was refused, as syscall.ECONNREFUSED: the host answered that nobody listens.
	ErrRefused = errors.New("connection refused")

	ErrUnavailable = errors.New("member is not ready or its storage is stalled")
	ErrWrongMember = errors.New("another instance answers under that name")
	ErrWrongGroup  = errors.New("member of another group")
	ErrSecret      = errors.New("secrets differ")
)

var verdictErrors = map[verdictCode]error{
	verdictBadProof:     ErrSecret,
	verdictWrongGroup:   ErrWrongGroup,
	verdictWrongLineage: ErrWrongGroup,
	verdictWrongMember:  ErrWrongMember,
	verdictUnavailable:  ErrUnavailable,
	verdictForgot:       ErrForgot,
	verdictTwin:         ErrTwin,
	verdictTooOld:       ErrTooOld,
}

// hello is what the dialling side says of itself. To is a raft.ServerID, or just a name for the purpose bootstrap.
type hello struct {
	purpose  purpose
	nonce    [nonceBytes]byte
	lineage  commitlog.UUID
	group    string
	from, to raft.ServerID
	address  string // where from listens, "" if it does not know
	standing
}

func (h *hello) encode() []byte {
	b := append([]byte(nil), handshakeMagic...)
	b = append(b, handshakeVersion, byte(h.purpose))
	b = append(b, h.nonce[:]...)
	b = append(b, h.lineage[:]...)
	b = appendString(b, h.group)
	b = appendString(b, string(h.from))
	b = appendString(b, string(h.to))
	return appendStanding(appendString(b, h.address), h.standing)
}

func decodeHello(b []byte) (hello, error) {
	s := scanner{src: b}
	if string(s.bytes(len(handshakeMagic))) != handshakeMagic {
		return hello{}, fmt.Errorf("%w: not a member of a group speaks", errHandshake)
	}
	if v := s.uint8(); v != handshakeVersion {
		return hello{}, fmt.Errorf("%w: version %d, this program knows %d", errHandshake, v, handshakeVersion)
	}
	var h hello
	h.purpose = purpose(s.uint8())
	copy(h.nonce[:], s.bytes(nonceBytes))
	copy(h.lineage[:], s.bytes(len(h.lineage)))
	h.group = s.string()
	h.from, h.to = raft.ServerID(s.string()), raft.ServerID(s.string())
	h.address = s.string()
	h.standing = decodeStanding(&s)
	h.level, h.levelMax = levelOf(h.nonce), levelMaxOf(h.nonce)
	if err := s.end(); err != nil {
		return hello{}, fmt.Errorf("%w: hello: %w", errHandshake, err)
	}
	if h.purpose == 0 || h.purpose >= purposes {
		return hello{}, fmt.Errorf("%w: unknown purpose %d", errHandshake, h.purpose)
	}
	return h, nil
}

type challenge struct {
	nonce [nonceBytes]byte
	id    raft.ServerID
	standing
}

func (c *challenge) encode() []byte {
	b := append([]byte{handshakeVersion}, c.nonce[:]...)
	return appendStanding(appendString(b, string(c.id)), c.standing)
}

func decodeChallenge(b []byte) (challenge, error) {
	s := scanner{src: b}
	if v := s.uint8(); s.err == nil && v != handshakeVersion {
		return challenge{}, fmt.Errorf("%w: version %d, this program knows %d", errHandshake, v, handshakeVersion)
	}
	var c challenge
	copy(c.nonce[:], s.bytes(nonceBytes))
	c.id = raft.ServerID(s.string())
	c.standing = decodeStanding(&s)
	c.level, c.levelMax = levelOf(c.nonce), levelMaxOf(c.nonce)
	if err := s.end(); err != nil {
		return challenge{}, fmt.Errorf("%w: challenge: %w", errHandshake, err)
	}
	return c, nil
}

func proof(secret []byte, role string, parts ...[]byte) []byte {
	m := hmac.New(sha256.New, secret)
	io.WriteString(m, role)
	for _, p := range parts {
		m.Write(binary.BigEndian.AppendUint32(nil, uint32(len(p))))
		m.Write(p)
	}
	return m.Sum(nil)
}

// greet is the dialling side. It returns what the member that answered says of itself, also when it refuses: it has proved that it knows
// the secret. Deadlines of conn are the caller's.
func greet(conn net.Conn, secret []byte, h hello) (challenge, error) {
	h.nonce = newNonce(h.standing)
	said := h.encode()
	if err := writeSized(conn, said); err != nil {
		return challenge{}, err
	}
	answered, err := readSized(conn)
	if err != nil {
		return challenge{}, err
	}
	c, err := decodeChallenge(answered)
	if err != nil {
		return challenge{}, err
	}
	if _, err := conn.Write(proof(secret, "client", said, answered)); err != nil {
		return challenge{}, err
	}
	verdict, err := readSized(conn)
	if err != nil {
		return challenge{}, err
	}
	s := scanner{src: verdict}
	code, reason, mac := verdictCode(s.uint8()), s.string(), s.bytes(sha256.Size)
	if err := s.end(); err != nil {
		return challenge{}, fmt.Errorf("%w: verdict: %w", errHandshake, err)
	}
	if code == verdictBadProof || !hmac.Equal(mac, proof(secret, "server", said, answered, []byte{byte(code)}, []byte(reason))) {
		return challenge{}, fmt.Errorf("%w: %w", errHandshake, ErrSecret)
	}
	if code != verdictWelcome {
		err := verdictErrors[code]
		if err == nil {
			err = errHandshake
		} else if code == verdictWrongLineage {
			err = withLineage(err, reason)
		}
		return c, fmt.Errorf("%s: %s: %w", c.id, reason, err)
	}
	return c, nil
}

// receive is the listening side. introduce answers a hello, and judge decides on it when its sender has proved that it knows the secret.
func receive(conn net.Conn, secrets keyring.Ring, introduce func(hello) (challenge, error), judge func(hello) (verdictCode, string)) (hello, error) {
	said, err := readSized(conn)
	if err != nil {
		return hello{}, err
	}
	h, err := decodeHello(said)
	if err != nil {
		return hello{}, err
	}
	self, err := introduce(h)
	if err != nil {
		return hello{}, err
	}
	self.nonce = newNonce(self.standing)
	answered := self.encode()
	if err := writeSized(conn, answered); err != nil {
		return hello{}, err
	}
	var mac [sha256.Size]byte
	if _, err := io.ReadFull(conn, mac[:]); err != nil {
		return hello{}, err
	}
	code, reason := verdictBadProof, "the secrets of the two members differ"
	secret, proved := secrets.Find(func(secret []byte) bool { return hmac.Equal(mac[:], proof(secret, "client", said, answered)) })
	if proved {
		code, reason = judge(h)
	}
	reason = reason[:min(len(reason), 255)]
	verdict := appendString([]byte{byte(code)}, reason)
	if code == verdictBadProof {
		verdict = append(verdict, make([]byte, sha256.Size)...) // nothing computed with the secret for a stranger
	} else {
		verdict = append(verdict, proof(secret, "server", said, answered, []byte{byte(code)}, []byte(reason))...)
	}
	if err := writeSized(conn, verdict); err != nil {
		return hello{}, err
	}
	if code != verdictWelcome {
		return hello{}, fmt.Errorf("%w: %s refused: %s", errHandshake, h.from, reason)
	}
	return h, nil
}

func writeSized(w io.Writer, b []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
	return err
}

func readSized(r io.Reader) ([]byte, error) {
	var n [2]byte
	if _, err := io.ReadFull(r, n[:]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint16(n[:]))
	if size > handshakeMax {
		return nil, fmt.Errorf("%w: message of %d bytes", errHandshake, size)
	}
	b := make([]byte, size)
	_, err := io.ReadFull(r, b)
	return b, err
}
