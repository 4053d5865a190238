package console

import (
	"context"
	"net/http"
	"sync"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console/internal/eventtext"
)

// configHandler serves the effective configuration and its reload.
type configHandler struct {
	local        localMembers
	topology     *topology
	peers        *peers
	settings     func() []Setting
	reloadConfig func() (Reloaded, error)
}

// Configuration is the effective configuration of a process.
type Configuration struct {
	Node     string    `json:"node"`
	Settings []Setting `json:"settings"`
	// Overrides are set through the client port, and apply to a whole broker group.
	Overrides []Override `json:"overrides"`
}

// Override is a replicated setting that takes precedence over the configuration file.
type Override struct {
	Group string `json:"group"`
	broker.Override
}

// NodeConfiguration is the configuration of one process, or the error that kept it from being read.
type NodeConfiguration struct {
	Admin string `json:"admin"`
	Error string `json:"error,omitempty"`
	Configuration
}

// ErrNoReload is the answer of a process that reads its configuration once.
var ErrNoReload error = say("no_reload", "this process reads its configuration when it starts; restart it")

func (h *configHandler) getConfiguration(w http.ResponseWriter, _ *http.Request) {
	if h.settings == nil {
		reply(w, http.StatusNotFound, failure(errNoBroker))
		return
	}
	reply(w, http.StatusOK, h.configuration())
}

func (h *configHandler) configuration() Configuration {
	c := Configuration{Settings: h.settings(), Overrides: []Override{}}
	for _, m := range h.local {
		st := m.Status()
		c.Node = st.Node
		b, can := current(m).(inspectable)
		if !can || b.Inspector() == nil {
			continue
		}
		for _, o := range b.Inspector().Overrides() {
			c.Overrides = append(c.Overrides, Override{st.Name, o})
		}
	}
	return c
}

// getConfigurations asks the nodes that this one's configuration names, on behalf of the caller.
func (h *configHandler) getConfigurations(w http.ResponseWriter, r *http.Request) {
	if h.settings == nil {
		h.getConfiguration(w, r)
		return
	}
	ports := h.topology.adminPorts()
	all := make([]NodeConfiguration, len(ports))
	all[0] = NodeConfiguration{Admin: ports[0], Configuration: h.configuration()}
	var asking sync.WaitGroup
	for i, port := range ports[1:] {
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(r.Context(), peerTimeout)
			defer cancel()
			c, err := h.peers.client(r, port).Configuration(ctx)
			all[i+1] = NodeConfiguration{Admin: port, Configuration: c}
			if err != nil {
				all[i+1].Error = err.Error()
			}
		})
	}
	asking.Wait()
	reply(w, http.StatusOK, distinct(all))
}

// distinct removes the second entry of this node, which is also queried at its advertised address.
func distinct(all []NodeConfiguration) []NodeConfiguration {
	seen := all[:1]
	for _, c := range all[1:] {
		if c.Node != all[0].Node {
			seen = append(seen, c)
		}
	}
	return seen
}

// Configuration returns the effective configuration of the process.
func (c Client) Configuration(ctx context.Context) (all Configuration, err error) {
	return all, c.call(ctx, http.MethodGet, "/v1/configuration", nil, &all)
}

// Reload has the process at an admin port read its configuration again, and restart the members that have failed.
func Reload(ctx context.Context, c Client) (r Reloaded, err error) {
	return r, c.call(ctx, http.MethodPost, "/v1/reload", nil, &r)
}

func (h *configHandler) reload(w http.ResponseWriter, r *http.Request) {
	if h.reloadConfig == nil {
		reply(w, http.StatusNotFound, failure(ErrNoReload))
		return
	}
	what, err := h.reloadConfig()
	if err != nil {
		reply(w, http.StatusConflict, failure(err))
		return
	}
	h.local.auditAll(r, eventtext.Reload)
	reply(w, http.StatusOK, Reloaded{
		Changed: append([]string{}, what.Changed...),
		Restart: append([]string{}, what.Restart...),
	})
}
