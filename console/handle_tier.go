package console

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/console/internal/eventtext"
)

// TierSizes is the answer of GET /v1/groups/{group}/tier/topics.
type TierSizes struct {
	Archived bool             `json:"archived"` // the broker group has an archive
	Complete bool             `json:"complete"` // false while the member has not read all indexes; each request makes it read more
	Topics   map[string]int64 `json:"topics"`   // uncompressed bytes
}

type tierObject struct {
	Object string `json:"object"`
}

// tierArchive names the archive, so that a repeated request does not discard its successor.
type tierArchive struct {
	Archive string `json:"archive"`
}

// tierHandler operates the second tier.
type tierHandler struct {
	topology *topology
	router   *router
}

// sizesTimeout ends a request for sizes before a node that has proxied it gives up.
const sizesTimeout = readTimeout - 2*time.Second

// admin returns the local member of the broker group in the path. If it returns nil, it has written the response.
func (h *tierHandler) admin(w http.ResponseWriter, r *http.Request) (*broker.TierAdmin, Member) {
	m, ok := h.router.member(w, r)
	if !ok {
		return nil, nil
	}
	if b, ok := m.(*broker.Broker); ok {
		if admin := broker.NewTierAdmin(b); admin != nil {
			return admin, m
		}
	}
	reply(w, http.StatusServiceUnavailable, failure(errRecovering))
	return nil, nil
}

func (h *tierHandler) getSizes(w http.ResponseWriter, r *http.Request) {
	admin, _ := h.admin(w, r)
	if admin == nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), sizesTimeout)
	defer cancel()
	c, only := callerOf(r), r.URL.Query().Get("topic")
	bytes, complete, err := admin.BytesByTopic(ctx)
	if err != nil {
		if !c.seesCluster() { // the cause names the store and its objects
			err = say("archive_unreadable", "the archive cannot be read now")
		}
		reply(w, http.StatusServiceUnavailable, failure(err))
		return
	}
	sizes, seesAll := TierSizes{
		Archived: bytes != nil,
		Complete: complete,
		Topics:   map[string]int64{},
	}, c.may(clusterResource, access.Get|access.List) == nil
	maps.Copy(sizes.Topics, bytes)
	maps.DeleteFunc(sizes.Topics, func(topic string, _ int64) bool {
		isOtherTopic := only != "" && topic != only
		return isOtherTopic || (!seesAll && !c.readsTopic(topic))
	})
	reply(w, http.StatusOK, sizes)
}

// tierRequest is a request that only the leader serves.
type tierRequest struct {
	*http.Request
	admin  *broker.TierAdmin
	member Member
}

// audit records a change unless err is set.
func (r tierRequest) audit(request, with string, err error) (struct{}, error) {
	if err == nil {
		auditChange(r.Request, r.member, request, with)
	}
	return struct{}{}, err
}

func serveTier[Body, Answer any](h *tierHandler, do func(r tierRequest, body Body) (Answer, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		admin, m := h.admin(w, r)
		if admin == nil {
			return
		}
		var body Body
		if err := decode(r, &body); err != nil {
			reply(w, http.StatusBadRequest, failure(err))
			return
		}
		switch answer, err := do(tierRequest{r, admin, m}, body); {
		case errors.Is(err, broker.ErrTierRefused):
			reply(w, http.StatusBadRequest, failure(err))
		case err != nil:
			h.topology.replyRaftError(w, m, err)
		default:
			reply(w, http.StatusOK, answer)
		}
	}
}

func verifyTier(r tierRequest, c broker.TierCheck) (broker.TierReport, error) {
	return r.admin.Verify(r.Context(), c)
}

func findLoss(r tierRequest, o tierObject) (broker.TierLoss, error) {
	return r.admin.Loss(r.Context(), o.Object)
}

func skipObject(r tierRequest, o tierObject) (struct{}, error) {
	return r.audit(eventtext.SkipObject, "object="+o.Object, r.admin.Skip(r.Context(), o.Object))
}

func takeOverArchive(r tierRequest, _ struct{}) (struct{}, error) {
	return r.audit(eventtext.TakeOver, "archive="+r.member.Status().Tier.Archive, r.admin.TakeOver(r.Context()))
}

func discardArchive(r tierRequest, a tierArchive) (struct{}, error) {
	return r.audit(eventtext.Discard, "archive="+a.Archive, r.admin.Discard(r.Context(), a.Archive))
}

// TierClient is a Client for the requests about the second tier.
type TierClient Client

// TierSizes asks a member for the archived bytes of the topics that the caller may see.
func (c TierClient) TierSizes(ctx context.Context, group string) (sizes TierSizes, err error) {
	err = Client(c).call(ctx, http.MethodGet, groupPath(group, "tier", "topics"), nil, &sizes)
	return sizes, err
}

// VerifyTier is one step of [broker.TierAdmin.Verify].
func (c TierClient) VerifyTier(ctx context.Context, group string, check broker.TierCheck) (report broker.TierReport, err error) {
	err = Client(c).change(ctx, http.MethodPost, groupPath(group, "tier", "verify"), check, &report)
	return report, err
}

// TierLoss returns the messages that SkipObject would give up.
func (c TierClient) TierLoss(ctx context.Context, group, object string) (loss broker.TierLoss, err error) {
	err = Client(c).change(ctx, http.MethodPost, groupPath(group, "tier", "loss"), tierObject{object}, &loss)
	return loss, err
}

// SkipObject gives up the messages in a damaged or missing object.
func (c TierClient) SkipObject(ctx context.Context, group, object string) error {
	return Client(c).change(ctx, http.MethodPost, groupPath(group, "tier", "skip"), tierObject{object}, nil)
}

// TakeOverArchive makes a fenced or read-only broker group the owner of its archive.
func (c TierClient) TakeOverArchive(ctx context.Context, group string) error {
	return Client(c).change(ctx, http.MethodPost, groupPath(group, "tier", "take-over"), struct{}{}, nil)
}

// DiscardArchive gives up the named archive of a broker group.
func (c TierClient) DiscardArchive(ctx context.Context, group, archive string) error {
	return Client(c).change(ctx, http.MethodPost, groupPath(group, "tier", "discard"), tierArchive{archive}, nil)
}

func findDiscardLoss(r tierRequest, _ struct{}) (broker.LossReport, error) {
	return r.admin.DiscardLoss(r.Context())
}

// DiscardLoss returns the messages that DiscardArchive would give up.
func (c TierClient) DiscardLoss(ctx context.Context, group string) (report broker.LossReport, err error) {
	err = Client(c).change(ctx, http.MethodPost, groupPath(group, "tier", "discard", "loss"), struct{}{}, &report)
	return report, err
}
