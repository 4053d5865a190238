package console

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console/internal/outbound"
)

// answerBytesMax bounds what a Client reads of one answer.
const answerBytesMax = 16 << 20

// Client calls the admin port of one process. Requests last as long as their context; changes follow to the leader and wait for an election, except HandOver.
type Client struct {
	Address string // host:port
	Token   string // the admin token. It is sent to Address; a leader that Address names gets only a signature made with it
	For     string // the host that wants it, if a node asks another one
	// Credentials sign the requests. Optional.
	Credentials *Credentials
}

// RefusedError is an answer other than success.
type RefusedError struct {
	Status int
	Failure
}

func (e *RefusedError) Error() string { return e.Failure.Error }

// IsDenied reports whether an admin port refused a request because credentials or a permission are missing, or
// whether one side rejected the other's certificate. In both cases the process runs.
func IsDenied(err error) bool {
	var refused *RefusedError
	return errors.As(err, &refused) && refused.Status == http.StatusForbidden || outbound.IsHandshakeFailure(err)
}

// HasExpiredCertificate reports whether a request failed because the certificate of the port has expired.
func HasExpiredCertificate(err error) bool {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotAfter)
}

// lacksToken reports whether the port refused a request by its address, or without saying why in a form that programs can read.
func (e *RefusedError) lacksToken() bool {
	return e.Status == http.StatusForbidden && (e.Sentence == nil || e.Sentence.Kind == "needs_token")
}

// Process asks what runs in the process.
func (c Client) Process(ctx context.Context) (Process, error) {
	var p Process
	return p, c.call(ctx, http.MethodGet, "/v1/cluster", nil, &p)
}

// Raft asks a member for its view of its Raft group.
func (c Client) Raft(ctx context.Context, group string) (Raft, error) {
	var r Raft
	return r, c.call(ctx, http.MethodGet, groupPath(group, "raft"), nil, &r)
}

// Topics lists the topics of a group.
func (c Client) Topics(ctx context.Context, group string) ([]Topic, error) {
	var t []Topic
	return t, c.call(ctx, http.MethodGet, groupPath(group, "topics"), nil, &t)
}

// Consumer asks a member for what it knows of a consumer group.
func (c Client) Consumer(ctx context.Context, group, consumer string) (*broker.Consumer, error) {
	var seen broker.Consumer
	return &seen, c.call(ctx, http.MethodGet, groupPath(group, "consumers", consumer), nil, &seen)
}

// Transfer hands leadership of a group to a node, or to the most advanced one if node is empty.
func (c Client) Transfer(ctx context.Context, group, node string) error {
	return c.change(ctx, http.MethodPost, groupPath(group, "raft", "transfer"), Transfer{To: node}, nil)
}

// HandOver has this member hand leadership of a group to the most advanced other one. Unlike Transfer it asks no other member: the next leader might hand it back.
func (c Client) HandOver(ctx context.Context, group string) error {
	return c.call(ctx, http.MethodPost, groupPath(group, "raft", "transfer"), Transfer{}, nil)
}

// Boundary makes an image of the state on every member and returns its index.
func (c Client) Boundary(ctx context.Context, group string) (uint64, error) {
	var b Boundary
	err := c.change(ctx, http.MethodPost, groupPath(group, "raft", "boundary"), nil, &b)
	return b.Index, err
}

// AddMember adds a member and returns when it has been promoted, or added if it is to be no voter.
func (c Client) AddMember(ctx context.Context, group string, m NewMember) error {
	return c.change(ctx, http.MethodPost, groupPath(group, "members"), m, nil)
}

// RemoveMember removes a member by node name or name@instance.
func (c Client) RemoveMember(ctx context.Context, group, member string) error {
	return c.change(ctx, http.MethodDelete, groupPath(group, "members", member), nil, nil)
}

// DemoteMember makes a voter a non-voter.
func (c Client) DemoteMember(ctx context.Context, group, member string) error {
	return c.change(ctx, http.MethodPost, groupPath(group, "members", member, "demote"), nil, nil)
}

// ConfirmWithout returns nil when the group's leader has the answers of a majority without a member, given by node name or name@instance.
func (c Client) ConfirmWithout(ctx context.Context, group, member string) error {
	return c.change(ctx, http.MethodGet, groupPath(group, "without", member), nil, nil)
}

func groupPath(group string, rest ...string) string {
	path := "/v1/groups/" + url.PathEscape(group)
	for _, r := range rest {
		path += "/" + url.PathEscape(r)
	}
	return path
}

const (
	electionMax  = 5 * time.Second // how long a change waits for a leader
	electionPoll = 100 * time.Millisecond
)

// change is call, where the leader is.
func (c Client) change(ctx context.Context, method, path string, body, out any) error {
	return followLeader(ctx, c, func(c Client) error { return c.call(ctx, method, path, body, out) })
}

// followLeader repeats do at the leader's admin port when the member is not the leader and says where that is, and while there is no leader. What a member refuses for
// that had no effect, or may be asked for again; the last refusal says Unknown if one before it did.
func followLeader(ctx context.Context, c Client, do func(c Client) error) error {
	unknown := false
	for end := time.Now().Add(electionMax); ; {
		err := do(c)
		var refused *RefusedError
		if errors.As(err, &refused) {
			unknown = unknown || refused.Unknown
			refused.Unknown = unknown
		}
		if !errors.As(err, &refused) || refused.Status != http.StatusConflict || !time.Now().Before(end) {
			return err
		}
		switch {
		case refused.Leader == "" || refused.LeaderAdmin == c.Address: // an election is under way
			select {
			case <-time.After(electionPoll):
			case <-ctx.Done():
				return err
			}
		case refused.LeaderAdmin == "":
			return fmt.Errorf("%w: the leader is %q and its admin port is not known here; give it with --admin", err, refused.Leader)
		default:
			c = redirected(c, refused.LeaderAdmin)
		}
	}
}

// redirected returns a client of an address that the port of c has named, which is not sent the token.
func redirected(c Client, address string) Client {
	if c.Credentials == nil && c.Token != "" {
		c.Credentials = &Credentials{Token: c.Token, Trusted: []string{c.Address}}
	}
	c.Address, c.Token = address, ""
	return c
}

func (c Client) call(ctx context.Context, method, path string, body, out any) error {
	resp, err := sendRequest(ctx, c, method, path, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return decodeResponse(c, resp, out)
}

// sendRequest makes one request. The caller closes the body of the answer.
func sendRequest(ctx context.Context, c Client, method, path string, body any) (*http.Response, error) {
	var sent []byte
	if body != nil {
		var err error
		if sent, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+c.Address+path, bytes.NewReader(sent))
	if err != nil {
		return nil, err
	}
	if c.For != "" {
		req.Header.Set(headerFor, c.For)
	}
	c.Credentials.attach(req, sent)
	if c.Token != "" && !hasBearer(req) {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	resp, err := outbound.Transport(cmp.Or(c.Credentials, &Credentials{}).Dial).RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("admin port %s: %w", c.Address, err)
	}
	return resp, nil
}

func decodeResponse(c Client, resp *http.Response, out any) error {
	b, err := io.ReadAll(io.LimitReader(resp.Body, answerBytesMax))
	if err != nil {
		return fmt.Errorf("admin port %s: %w", c.Address, err)
	}
	if resp.StatusCode != http.StatusOK {
		refused := &RefusedError{Status: resp.StatusCode}
		if json.Unmarshal(b, &refused.Failure) != nil || refused.Failure.Error == "" {
			refused.Failure.Error = fmt.Sprintf("admin port %s answers %s", c.Address, resp.Status)
		}
		if refused.lacksToken() && c.Token == "" && c.Credentials.withholdsToken(c.Address) {
			refused.Failure.Error += fmt.Sprintf("\n%s got only a signature made with the token: either it has another token, or its release needs the token itself, which is sent only to the addresses of --admin and -c", c.Address)
		}
		return refused
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(b, out); err != nil {
		return fmt.Errorf("admin port %s: %w", c.Address, err)
	}
	return nil
}
