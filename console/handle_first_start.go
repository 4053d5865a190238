package console

import (
	"context"
	"net/http"
)

const firstStartPath = "/v1/first-start"

// firstStarter is Options.AllowFirstStart.
type firstStarter func(context.Context) error

func (allow firstStarter) serve(w http.ResponseWriter, r *http.Request) {
	if allow == nil {
		reply(w, http.StatusNotFound, failure(errNoBroker))
	} else if err := allow(r.Context()); err != nil {
		reply(w, http.StatusPreconditionFailed, failure(err))
	} else {
		reply(w, http.StatusOK, struct{}{})
	}
}

// AllowFirstStart lets an empty node create a cluster although it has bootstrap = false. Success does not mean that the
// cluster exists now. It is for the raftmq program only.
func AllowFirstStart(ctx context.Context, c Client) error {
	return c.call(ctx, http.MethodPost, firstStartPath, nil, nil)
}
