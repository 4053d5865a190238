package console

import (
	"context"
	"errors"
	"net/http"

	"github.com/raftmq/raftmq/internal/nodes/layout"
)

const layoutPath = "/v1/layout"

var errNoLayout = errors.New("this node has no layout of the cluster")

func (h *nodeHandler) getLayout(w http.ResponseWriter, _ *http.Request) {
	if h.layout == nil || h.layout() == nil {
		reply(w, http.StatusNotFound, failure(errNoLayout))
		return
	}
	reply(w, http.StatusOK, h.layout())
}

// Layout returns a node's copy of the cluster's layout. It is for the raftmq program only.
func Layout(ctx context.Context, c Client) (*layout.Layout, error) {
	l := &layout.Layout{}
	return l, c.call(ctx, http.MethodGet, layoutPath, nil, l)
}
