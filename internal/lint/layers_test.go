package lint

import (
	"strings"
	"testing"
)

// The directory internal holds two layers: internal/admin is above the client, and all its other packages are below everything else. Only
// internal/tier may also use the units and queue keys of package consumequeue.
// internal/simcluster is in neither layer, because only tests import it.
func TestInternalHasTwoLayers(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !within(s.pkg, "internal") || within(s.pkg, "internal/admin", "internal/simcluster") {
			continue
		}
		for _, imp := range s.imports {
			if within(s.pkg, "internal/tier") && imp == module+"/consumequeue" {
				continue
			}
			if rel, ours := strings.CutPrefix(imp, module+"/"); ours && (!within(rel, "internal") || within(rel, "internal/admin")) {
				t.Errorf("%s imports %s, which is in a higher layer; code that needs the client belongs in internal/admin", s.path, rel)
			}
		}
	}
}
