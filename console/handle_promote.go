package console

import (
	"context"
	"net/http"

	"github.com/raftmq/raftmq/internal/restore"
)

const promotePath = "/v1/promote"

// promoter restores the broker groups of a standby cluster from the bucket.
type promoter func(context.Context, restore.Promotion) (restore.Promoted, error)

// serve goes on if the caller leaves, because half a promotion serves nobody.
func (promote promoter) serve(w http.ResponseWriter, r *http.Request) {
	var p restore.Promotion
	if promote == nil {
		reply(w, http.StatusNotFound, failure(errNoBroker))
	} else if err := decode(r, &p); err != nil {
		reply(w, http.StatusBadRequest, failure(err))
	} else if answer, err := promote(serverContext(r), p); err != nil {
		reply(w, http.StatusPreconditionFailed, failure(err))
	} else {
		reply(w, http.StatusOK, answer)
	}
}

// Promote has a standby node restore broker groups from the bucket. It is for the raftmq program only.
func Promote(ctx context.Context, c Client, p restore.Promotion) (answer restore.Promoted, err error) {
	return answer, c.call(ctx, http.MethodPost, promotePath, p, &answer)
}
