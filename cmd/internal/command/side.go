package command

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// AddSide adds the flags of the user, such as --a-access-key, for one of several clusters that a command's arguments
// name.
func (f *Client) AddSide(cmd *cobra.Command, env Environment, side string) {
	c := &f.credentials
	f.Env = env
	f.Timeout = ClientTimeout
	c.prefix = strings.ToLower(side) + "-"
	cmd.Flags().StringVar(&c.accessKey, c.prefix+"access-key", "", "`USER` for cluster "+side+" (default: that of its context or cluster file)")
	cmd.Flags().StringVar(&c.secretFile, c.prefix+"secret-key-file", "", "`FILE` that contains the password for cluster "+side)
}

// UseSide selects the cluster that an argument names: a context, a dev cluster's directory, a cluster file, or
// NameServer addresses. The variables for the user and for TLS apply only to addresses, because they cannot suit every
// cluster.
func (f *Client) UseSide(name string) error {
	contexts, err := LoadContexts(f.Env.Environ)
	if err != nil {
		return err
	}
	switch file, err := os.Stat(name); {
	case slices.Contains(contexts.Names(), name):
		f.context.name = name
	case err == nil && file.IsDir():
		f.dir = name
	case err == nil:
		f.settings.File = name
	case strings.Contains(name, ":"):
		f.found = &connection{Context: Context{Namesrv: name}, from: "the command line"}
		return nil
	default:
		return Usagef("%q is not a context, a cluster file, a dev cluster's directory or a NameServer's HOST:PORT%s", name, Suggest(name, contexts.Names()))
	}
	ignored := []string{accessKeyVariable, secretKeyVariable, "ROCKETMQ_HOME", "NAMESRV_ADDR"}
	f.Env.Environ = slices.DeleteFunc(slices.Clone(f.Env.Environ), func(entry string) bool {
		variable, _, _ := strings.Cut(entry, "=")
		return slices.Contains(ignored, variable) || strings.HasPrefix(variable, "RAFTMQ_")
	})
	return nil
}
