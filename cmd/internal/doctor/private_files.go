package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/vfs"
)

// isExposed reports whether other users have access to a file with a secret. Kubernetes gives such a file to root, and
// lets a pod read it through a group that has no other user there.
func isExposed(mode os.FileMode, environ []string) bool {
	if invocation.EnvValue(environ, "KUBERNETES_SERVICE_HOST") != "" {
		mode &^= 0o040
	}
	return mode.Perm()&0o077 != 0
}

// privateFiles looks at the permissions of the TLS keys of this machine's nodes, and of a cluster file that contains
// secrets. machine.secrets has the secret files.
func privateFiles(r *report, fs vfs.FS, c *config.Config, file string, nodes, environ []string) {
	seen := map[string]bool{"": true}
	look := func(name, holds string) {
		if info, err := fs.Stat(name); !seen[name] && err == nil && isExposed(info.Mode(), environ) {
			r.warn(checkSecurity, name, fmt.Sprintf("it holds %s, and other users of this machine have access to it (%s)",
				holds, info.Mode().Perm()), "chmod 600 "+shell.Quote(name))
		}
		seen[name] = true
	}
	if c.Namesrv.Secret != "" || c.Admin.Token != "" || c.Tier.SecretKey != "" ||
		slices.ContainsFunc(c.Brokers, func(g config.Broker) bool { return g.Raft.Secret != "" }) {
		look(file, "secrets (unless they are all ${NAME} references)")
	}
	for _, node := range append(slices.Clone(nodes), config.NameServerNode) {
		look(c.TLS.Of(node).KeyFile, "a private key")
	}
	if c.TLS.CAFile == "" || len(nodes) == 0 {
		return
	}
	authorityKey := filepath.Join(filepath.Dir(c.TLS.Of(nodes[0]).CAFile), "ca.key") // where config init --tls writes it
	if _, err := fs.Stat(authorityKey); err == nil {
		r.warn(checkSecurity, authorityKey, "the CA's private key is on the machine of a node: anybody who gets it can issue certificates for the cluster", "move it to a machine that runs no node")
	}
}
