package lint

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// prohibitions are the imports that point down in ARCHITECTURE.md and are wrong all the same. A name stands for a
// package and those below it.
var prohibitions = []struct {
	from   []string
	to     []string
	reason string
}{
	{[]string{"bench", "client", "internal/admin", "proxy"}, []string{"broker/state", "broker/internal", "raftlog", "consumequeue"},
		"it reaches a broker only through the wire, so that it also works with Apache RocketMQ"},
	{[]string{"namesrv"}, []string{"raftlog", "consumequeue", "config"}, "a NameServer stores nothing, and gets its settings as options"},
	{[]string{"broker"}, []string{"config"}, "a broker gets its settings as options"},
	{[]string{"raftlog"}, []string{"remoting", "consumequeue"}, "the Raft log knows nothing about messages"},
}

func TestProhibitedImports(t *testing.T) {
	for _, s := range sources(t) {
		if s.test {
			continue // tests may reach for anything that does not make a cycle
		}
		for _, imp := range s.imports {
			rel, ours := strings.CutPrefix(imp, module+"/")
			if !ours {
				continue
			}
			for _, p := range prohibitions {
				if within(s.pkg, p.from...) && within(rel, p.to...) {
					t.Errorf("%s must not import %s: %s", s.path, rel, p.reason)
				}
			}
			if !followsBrokerLayers(s.pkg, rel) {
				t.Errorf("%s imports %s, which is not in a lower layer of brokerLayers", s.path, rel)
			}
		}
	}
}

// brokerLayers orders the packages in broker/internal, lowest first. Each may import those of lower layers. Any other
// package there is a feature: it may import all of these, and only package broker may import it.
var brokerLayers = [][]string{
	{"msginfo", "replica"},
	{"users", "clock"},
	{"rpc"},
	{"settings", "selector"},
	{"stats", "topics", "catalogserver"},
	{"legacy", "relay"},
	{"quota", "catalog"},
	{"auth", "ingest", "registrar"},
	{"clients", "dispatch"},
	{"compaction", "events", "backlog"},
	{"offsets", "retention", "broadcast", "search"},
	{"lease"},
	{"lightqueue"},
}

// followsBrokerLayers reports whether brokerLayers lets one package import another.
func followsBrokerLayers(from, to string) bool {
	layerOf := func(pkg string) int {
		name := strings.TrimPrefix(pkg, "broker/internal/")
		if i := slices.IndexFunc(brokerLayers, func(layer []string) bool { return slices.Contains(layer, name) }); i >= 0 {
			return i
		}
		return len(brokerLayers)
	}
	if from == "broker" || !within(to, "broker/internal") {
		return true
	}
	return within(from, "broker/internal") && layerOf(to) < layerOf(from)
}

func TestBrokerFeaturesDoNotImportEachOther(t *testing.T) {
	for _, tt := range []struct {
		from, to string
		allowed  bool
	}{
		{"broker", "broker/internal/pop", true},
		{"broker/internal/pop", "broker/internal/retention", true},
		{"broker/internal/pop", "broker/internal/pull", false},
		{"broker/state", "broker/internal/rpc", false},
		{"broker/internal/retention", "broker/internal/pop", false},
		{"broker/internal/rpc", "broker/internal/auth", false},
		{"broker/internal/auth", "broker/internal/ingest", false},
	} {
		if got := followsBrokerLayers(tt.from, tt.to); got != tt.allowed {
			t.Errorf("%s may import %s: %t, want %t", tt.from, tt.to, got, tt.allowed)
		}
	}
}

// homes says where an outside package may be used: nowhere else, so that replacing it is one package's matter.
var homes = []struct {
	imports string // prefix
	in      []string
}{
	{"github.com/hashicorp/raft", []string{"raftlog"}},
	{"github.com/spf13/viper", []string{"config"}},
	{"github.com/hashicorp/hcl", []string{"config"}},
	{"github.com/spf13/cobra", []string{"cmd"}},
	{"go.etcd.io/bbolt", []string{"raftlog", "broker/state", "internal/boltcheck"}},
	{"github.com/anishathalye/porcupine", []string{"test/linear"}},
	{"net/http", []string{"console", "cmd", "bench", "test/pages", "internal/objectstore/s3store"}},
	{"github.com/minio/minio-go", []string{"internal/objectstore/s3store", "test/s3"}},
	{"github.com/vishvananda/netlink", []string{"cmd/internal/node/floating/netif"}},
	{"github.com/mdlayher/arp", []string{"cmd/internal/node/floating/netif"}},
	{"net", []string{"remoting", "raftlog", "console", "client", "cmd", "internal/netsim", "internal/machine", "broker", "namesrv", "proxy", "bench", "test", "internal/objectstore/s3store",
		"internal/resolve", "internal/hostport", "internal/keyring"}}, // the last two open no connection
	{"google.golang.org/grpc", []string{"proxy", "bench", "test/grpcapp", "test/simcluster/simproxy"}},
	{"github.com/apache/rocketmq-clients", []string{"proxy", "bench", "test/grpcapp", "test/simcluster/simproxy"}}, // it registers its file names, so no second copy may be linked
	{"os/exec", []string{"cmd", "test/mutants", "test/cluster", "test/stages", "test/harness", "test/s3", "test/performance", "test/manual"}},
	{"unsafe", nil},
}

func TestOutsidePackagesStayAtHome(t *testing.T) {
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		for _, imp := range s.imports {
			for _, h := range homes {
				if (imp == h.imports || strings.HasPrefix(imp, h.imports+"/") && h.imports != "net") && !within(s.pkg, h.in...) {
					t.Errorf("%s imports %s, which belongs to %v", s.path, imp, h.in)
				}
			}
		}
	}
}

// fileCalls are the functions of package os that touch files.
var fileCalls = map[string]bool{"Open": true, "OpenFile": true, "Create": true, "ReadFile": true, "WriteFile": true, "Remove": true,
	"RemoveAll": true, "Rename": true, "Mkdir": true, "MkdirAll": true, "ReadDir": true, "Stat": true, "Lstat": true, "Link": true, "Symlink": true, "Truncate": true}

func TestFilesAreTouchedThroughVFS(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || within(s.pkg, "internal/vfs", "config", "cmd", "test", "bench") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if id, ok := sel.X.(*ast.Ident); ok && id.Name == "os" && id.Obj == nil && fileCalls[sel.Sel.Name] {
				t.Errorf("%s: os.%s outside internal/vfs", s.fset.Position(n.Pos()), sel.Sel.Name)
			}
			return true
		})
	}
}
