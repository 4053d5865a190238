package bundle

import (
	"context"
	"encoding/json"
	"path"
	"slices"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/console"
)

// pageTimeout bounds the question for one page of an admin port.
const pageTimeout = 10 * time.Second

// pages are what each admin port is asked for, with the file that it becomes.
var pages = []struct{ path, file string }{
	{"/readyz?verbose", "readyz.txt"},
	{"/healthz?verbose", "healthz.txt"},
	{"/metrics", "metrics.txt"},
	{"/v1/goroutines", "goroutines.txt"},
}

// addCluster adds what the admin ports of a cluster say.
func addCluster(ctx context.Context, a *archive, f *console.Nodes) {
	text, err := json.MarshalIndent(f, "", "  ") // it has those that did not answer, too
	a.add("cluster.json", string(text), err)
	var asked []string
	for _, m := range f.Members {
		if slices.Contains(asked, m.Admin) { // a process may have members of several groups
			continue
		}
		asked = append(asked, m.Admin)
		c := f.Client(m.Admin)
		for _, p := range pages {
			ctx, cancel := command.WithTimeout(ctx, pageTimeout)
			text, err := c.Page(ctx, p.path)
			cancel()
			a.add(path.Join("nodes", path.Base(m.Node), p.file), text, err)
		}
	}
}
