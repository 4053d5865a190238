package console

import (
	"context"
	"log"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Bounds on what a peer can make the admin port hold.
const (
	connectionsMax  = 256
	headerBytesMax  = 16 << 10
	bodyBytesMax    = 64 << 10
	readTimeout     = 10 * time.Second
	writeTimeout    = 90 * time.Second // longer than a profile of 60 s
	changeTimeout   = 30 * time.Minute // adding a member lasts until it has caught up
	idleTimeout     = 2 * time.Minute
	shutdownTimeout = 2 * time.Second
)

// route is one request of the API. openapi.json is generated from the routes.
type route struct {
	method, path string
	requires     permission // required: a route without one is refused
	serve        http.HandlerFunc
	summary      string // one sentence
	body, answer any    // values of their types, nil if there is none
	query        []string
}

type servingKey struct{}

// serverContext is the context of a change in several steps. It ends with the server, and not with the page that asked: nobody would hear which steps are missing.
func serverContext(r *http.Request) context.Context {
	if serving, ok := r.Context().Value(servingKey{}).(context.Context); ok {
		return serving
	}
	return r.Context()
}

// errorLog takes what net/http complains of.
func errorLog(logger hclog.Logger) *log.Logger {
	return logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug})
}
