package console

import (
	"bytes"
	"crypto/rand"
	"os"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/internal/vfs"
)

// handlers has one handler for each resource of the admin port, and the middleware that the route list needs.
type handlers struct {
	auth    *authorizer
	peers   *peers
	router  *router
	leaders *leaders

	findings    *findingsHandler
	series      *seriesHandler
	search      *searchHandler
	summary     *summaryHandler
	health      *healthHandler
	session     *sessionHandler
	nodes       *nodeHandler
	config      *configHandler
	nameServers *nameServerHandler
	watch       *watchHandler
	access      *accessHandler
	members     *memberHandler
	backups     *backupHandler
	events      *eventHandler
	topics      *topicHandler
	lightQueues *lightQueueHandler
	messages    *messageHandler
	consumers   *consumerHandler
	clients     *clientHandler
	tier        *tierHandler
	promote     promoter
	firstStart  firstStarter
	pod         *podProbe
}

// newHandlers gives each handler its dependencies.
func newHandlers(o Options) *handlers {
	hostname, _ := os.Hostname() // without one, only addresses and localhost name this machine
	tokens := keyring.Of(o.Tokens, []byte(o.Token))
	local, secrets := localMembers(o.Brokers), peerSecrets(o, tokens)
	topo := &topology{
		local:        local,
		listener:     o.Listener,
		adminAddress: o.AdminOf,
		groupNames:   o.Groups,
		nodeNames:    o.PeersOf,
		addresses:    o.AddressesOf,
	}
	others := &peers{topology: topo, secrets: secrets, tokens: tokens, dial: o.DialAdmin}
	auth := &authorizer{
		local:        local,
		tokens:       tokens,
		peerSecrets:  secrets,
		hostname:     hostname,
		clusterUsers: o.ClusterUsers,
		adminLogin:   o.RequireLogin,
	}
	rt := &router{local: local, topology: topo, peers: others, logger: o.Logger}
	all, histories := &leaders{local: local, topology: topo, dial: o.Dial, logger: o.Logger}, newRecorders(local)
	return &handlers{
		auth:    auth,
		peers:   others,
		router:  rt,
		leaders: all,

		findings: &findingsHandler{local: local, topology: topo, peers: others, router: rt, recorders: histories},
		series: &seriesHandler{
			auth:      auth,
			local:     local,
			topology:  topo,
			peers:     others,
			router:    rt,
			samplers:  newSamplers(local),
			recorders: histories,
			file:      o.HistoryFile,
			fs:        vfs.OS(),
			logger:    o.Logger,
		},
		search:  &searchHandler{local: local, router: rt},
		summary: &summaryHandler{local: local, topology: topo, peers: others, recorders: histories},
		health: &healthHandler{
			local:           local,
			nameServer:      o.NameServer,
			nameServerReady: o.NameServerReady,
			balancerTold:    o.BalancerTold,
			starting:        o.Starting,
		},
		session: &sessionHandler{auth: auth, local: local, topology: topo},
		nodes: &nodeHandler{
			local:         local,
			topology:      topo,
			peers:         others,
			recorders:     histories,
			drainer:       o.Drainer,
			awaited:       o.Awaited,
			certificates:  o.Certificates,
			limitsReached: o.LimitsReached,
			floating:      o.Floating,
			version:       o.Version,
			pid:           os.Getpid(),
			started:       time.Now(),
			nameServer:    o.NameServer,
			admins:        o.Admins,
			layout:        o.Layout,
		},
		config: &configHandler{
			local:        local,
			topology:     topo,
			peers:        others,
			settings:     o.Settings,
			reloadConfig: o.Reload,
		},
		nameServers: &nameServerHandler{local: local, slots: make(chan struct{}, nameServerQueriesMax), dial: o.Dial},
		watch:       &watchHandler{local: local, auth: auth, feeds: feeds{all: map[feedKey]*feed{}}, logger: o.Logger},
		access: &accessHandler{
			local:      local,
			topology:   topo,
			peers:      others,
			router:     rt,
			leaders:    all,
			logger:     o.Logger,
			plain:      o.PlainClients,
			plainSince: o.PlainSince,
		},
		members: &memberHandler{
			local:         local,
			topology:      topo,
			router:        rt,
			placed:        o.Placed,
			layoutUpdater: layoutUpdater{o.Layout, o.ChangeLayout},
			logger:        o.Logger,
			reachCache:    reachCache{answers: map[string][]Reach{}, at: map[string]time.Time{}},
		},
		backups:     &backupHandler{topology: topo, router: rt, version: o.Version, logger: o.Logger},
		events:      &eventHandler{router: rt},
		topics:      &topicHandler{router: rt, recorders: histories},
		lightQueues: &lightQueueHandler{local: local, topology: topo, peers: others, router: rt},
		messages:    &messageHandler{local: local, router: rt},
		consumers: &consumerHandler{
			local:     local,
			topology:  topo,
			peers:     others,
			router:    rt,
			leaders:   all,
			recorders: histories,
			histories: lagHistories{all: map[string]*lagHistory{}},
		},
		clients: &clientHandler{router: rt},
		tier:    &tierHandler{topology: topo, router: rt},
		promote: o.Promote,
		pod: &podProbe{
			local:    local,
			topology: topo,
			layout:   o.Layout,
			peers:    &Credentials{Dial: o.DialAdmin},
			starting: o.Starting,
		},

		firstStart: o.AllowFirstStart,
	}
}

// peerSecrets returns the secrets that sign requests between nodes: those of the options, the token, and a random one
// for requests of this process to itself.
func peerSecrets(o Options, tokens keyring.Ring) keyring.Ring {
	own := [][]byte{[]byte(rand.Text())}
	fixed := o.PeerSecrets
	current := o.CurrentPeerSecrets
	if current == nil {
		current = func() [][]byte { return fixed }
	}
	return func() (secrets [][]byte) {
		for _, secret := range slices.Concat(own, tokens(), current()) {
			if len(secret) > 0 && !slices.ContainsFunc(secrets, func(known []byte) bool { return bytes.Equal(known, secret) }) {
				secrets = append(secrets, secret)
			}
		}
		return secrets
	}
}
