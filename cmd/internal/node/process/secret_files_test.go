package process

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/config"
)

func TestChangedSecretFilesTakeEffectWithoutTheClusterFile(t *testing.T) {
	c := &config.Loaded{Config: config.Default()}
	c.Brokers = []config.Broker{{Name: "g"}}
	p := &process{config: c, logger: hclog.NewNullLogger()}
	raft, dir := &c.Brokers[0].Raft, t.TempDir()
	shared := []*string{&raft.SecretFile, &raft.SecondSecretFile, &c.Namesrv.SecretFile, &c.Namesrv.SecondSecretFile, &c.Admin.TokenFile, &c.Admin.SecondTokenFile}
	files := append(shared, &c.Tier.AccessKeyFile, &c.Tier.SecretKeyFile, &c.Tier.CredentialsFile, &c.Tier.CAFile)
	write := func(file, word string) []byte {
		value := []byte(strings.Repeat(word+filepath.Base(file), 10))
		if err := os.WriteFile(file, value, 0o600); err != nil {
			t.Fatal(err)
		}
		return value
	}
	for i, file := range files {
		*file = filepath.Join(dir, string(rune('a'+i)))
		write(*file, "old")
	}
	p.digestsAtStart = digestSecrets(&c.Config)
	rings, applied := []func() [][]byte{p.raftSecrets("g"), p.nameServerSecrets(), p.tokens()}, 0
	p.reload(func() (*config.Loaded, error) { return nil, errors.New("the cluster file was read") }, func(*config.Loaded) error { applied++; return nil })
	for i, file := range files {
		value := write(*file, "new")
		p.reloader.followSecrets()
		p.reloader.followSecrets()
		if applied != i+1 || (i < len(shared) && !bytes.Equal(rings[i/2]()[i%2], value)) {
			t.Fatalf("file %d is not in effect, after %d reloads", i, applied)
		}
	}
	if err := os.Remove(raft.SecretFile); err != nil {
		t.Fatal(err)
	}
	p.reloader.followSecrets()
	if len(rings[0]()) != 2 {
		t.Error("a missing file has removed a secret")
	}
}
