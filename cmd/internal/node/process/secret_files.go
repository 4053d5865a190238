package process

import (
	"crypto/sha256"
	"maps"
	"os"
	"time"

	"github.com/raftmq/raftmq/config"
)

// secretsInterval is how often a process in a pod reads its secret files. Kubernetes replaces those of a Secret all at
// once, and sends no signal. On a machine they wait for a reload, so that operators can prepare them one by one.
const secretsInterval = 2 * time.Second

// secretDigests has the digest of each secret file, by its name.
type secretDigests map[string][sha256.Size]byte

// digestSecrets leaves out the files that their users read again by themselves: certificates, the password and
// temporary keys.
func digestSecrets(c *config.Config) secretDigests {
	files := []string{
		c.Namesrv.SecretFile, c.Namesrv.SecondSecretFile, c.Admin.TokenFile, c.Admin.SecondTokenFile,
		c.Tier.AccessKeyFile, c.Tier.SecretKeyFile, c.Tier.CredentialsFile, c.Tier.CAFile,
	}
	for i := range c.Brokers {
		files = append(files, c.Brokers[i].Raft.SecretFile, c.Brokers[i].Raft.SecondSecretFile)
	}
	digests := secretDigests{}
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil { // the reload reports a file that has gone
			digests[file] = sha256.Sum256(text)
		}
	}
	return digests
}

// followSecrets applies the secret files if one has changed. It does not read the cluster file again, whose changes
// are to reach one pod at a time.
func (r *reloader) followSecrets() {
	if now := digestSecrets(&r.read.Load().Config); !maps.Equal(now, r.digests) {
		r.digests = now
		r.reloadFrom(func() (*config.Loaded, error) { return r.read.Load(), nil })
	}
}
