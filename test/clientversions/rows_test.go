package clientversions

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// row is one release of a client library.
type row struct {
	library string // as docs/clients.md names it
	version string
	install func(version string) (command []string, err error)
	frames  *dialect // sends in place of the library. The driver of install then only consumes
	isGRPC  bool
	noLogin bool
	noBatch bool // the library has no call that sends a batch
}

// name is also that of the row's topic and consumer group.
func (r row) name() string {
	return strings.NewReplacer(".", "_", "/", "_").Replace(r.library + "-" + r.version)
}

// rows returns the last release of each minor version that the registries have.
func rows() (all []row) {
	add := func(template row, versions ...string) {
		for _, template.version = range versions {
			all = append(all, template)
		}
	}
	add(row{library: "rocketmq-client", install: javaRemoting, noLogin: true, noBatch: true}, "4.0.0-incubating")
	add(row{library: "rocketmq-client", install: javaRemoting, noLogin: true}, "4.1.0-incubating", "4.2.0", "4.3.2")
	add(row{library: "rocketmq-client", install: javaRemotingWithACL}, "4.4.0", "4.5.2", "4.6.1", "4.7.1", "4.8.0", "4.9.8", "5.0.0", "5.1.4", "5.2.0")
	add(row{library: "rocketmq-client", install: javaRemoting}, "5.3.3", "5.4.0", "5.5.1")

	// 2.1.1 is the last release that cannot read quoted broker ids.
	add(row{library: "rocketmq-client-go/v2", install: goRemoting}, "2.0.0", "2.1.1", "2.1.2")

	// Releases 0.1 and 0.2 crash in today's libstdc++ while they build their first send.
	add(row{library: "rocketmq", install: pythonRemoting, noBatch: true}, "0.3.15")
	add(row{library: "rocketmq", install: pythonRemoting}, "0.4.4")
	add(row{library: "rocketmq-client-python", install: pythonOnCpp, noBatch: true}, "2.0.0")
	add(row{library: "ali-ons", install: aliONS, noBatch: true}, "3.5.0", "3.7.0", "3.12.0")

	reader := func(string) ([]string, error) { return goRemoting("2.1.2") }
	add(row{library: "lua-resty-rocketmq", install: reader, frames: &lua}, "0.3.0")
	add(row{library: "rocketmq-client-erl", install: reader, frames: &erlang}, "0.7.1")

	add(row{library: "rocketmq-client-java", install: javaGRPC, isGRPC: true, noBatch: true}, "5.0.8", "5.1.0", "5.2.2")
	add(row{library: "rocketmq-python-client", install: pythonGRPC, isGRPC: true, noBatch: true}, "5.0.9", "5.1.2")
	add(row{library: "rocketmq-clients/golang/v5", install: compatDriver("go"), isGRPC: true, noBatch: true}, "5.1.4")
	add(row{library: "rocketmq-client-nodejs", install: compatDriver("node"), isGRPC: true, noBatch: true}, "1.0.8")
	return all
}

// Invariant 2.
func TestTheManualNamesTheTestedVersions(t *testing.T) {
	page, err := os.ReadFile("../../docs/clients.md")
	if err != nil {
		t.Fatal(err)
	}
	versions := map[string][]string{}
	for _, r := range rows() {
		versions[r.library] = append(versions[r.library], strings.TrimSuffix(r.version, "-incubating"))
	}

	for library, all := range versions {
		tested := strings.Join(slices.Compact([]string{all[0], all[len(all)-1]}), " to ")
		if want := "`" + library + "` | " + tested; !strings.Contains(string(page), want) {
			t.Errorf("docs/clients.md lacks %q", want)
		}
	}
}
