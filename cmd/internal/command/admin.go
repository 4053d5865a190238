package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/nameservers"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	adminDefault = "127.0.0.1:8082"
	// LookTimeout bounds a question to one admin port.
	LookTimeout = 2 * time.Second
	// ElectionWait is how long a change waits for a group that has no leader right now.
	ElectionWait = 5 * time.Second
)

// Admin are the flags that say where the admin ports of a cluster are.
type Admin struct {
	Settings  Settings
	Addresses []string
	Namesrv   string
	Dir       string
	Group     string
	Timeout   time.Duration
	User      Credentials

	context    contextFlag
	localOnly  bool
	tokenFile  string
	needsToken bool
	skipped    error          // why a source of credentials was not used, or may be wrong
	current    *config.Loaded // see Current
	ports      []string       // of current
	implied    *string        // see nameServers
}

// Add adds the flags of AddPorts and --group.
func (a *Admin) Add(cmd *cobra.Command, env Environment) {
	a.AddPorts(cmd, env)
	cmd.Flags().StringVar(&a.Group, "group", "", "broker `GROUP`; required for changes if there are several")
}

// AddPorts adds -c, --admin, -n, --dir, --context and the credentials, for a command that is about no single group.
func (a *Admin) AddPorts(cmd *cobra.Command, env Environment) {
	a.Settings.Env = env
	a.Settings.AddFile(cmd)
	cmd.Flags().StringSliceVar(&a.Addresses, "admin", nil, "`ADDRESSES` of any admin ports of the cluster (default "+adminDefault+", or those from -c, --dir or the context)")
	cmd.Flags().StringVarP(&a.Namesrv, "namesrv", "n", "", "NameServer `ADDRESSES`, separated by ; to find the admin ports through the registered brokers")
	cmd.Flags().StringVar(&a.Dir, "dir", "", "`DIRECTORY` of a dev cluster (default "+dev.DefaultDir+" if it exists)")
	cmd.MarkFlagDirname("dir")
	cmd.Flags().StringVar(&a.tokenFile, "token-file", "", "`FILE` that contains the admin token (default: the token from -c or --dir)")
	a.context.add(cmd, env.Environ)
	a.User.Add(cmd)
}

// Context returns the context that applies, or the zero Context.
func (a *Admin) Context() (Context, error) {
	hasFile := a.Settings.File != "" || a.Dir != ""
	if hasFile && a.Namesrv != "" {
		return Context{}, Usagef("--namesrv cannot be combined with -c or --dir; use --token-file for the token")
	}
	c, err := a.context.load(a.Settings.Env.Environ, a.localOnly || hasFile || len(a.Addresses) > 0 || a.Namesrv != "")
	if c.Name != "" && err == nil && len(c.Admin) == 0 && c.Namesrv == "" {
		err = Usagef("context %s has no admin ports; add them with: raftmq context set %[1]s --admin HOST:PORT", c.Name)
	}
	return c, err
}

// IgnoreContext is for a command that works on the files of a node, which a context does not describe. It returns an error if --context or -n was given.
func (a *Admin) IgnoreContext() error {
	if a.localOnly = true; a.context.name != "" {
		return Usagef("--context: this command works on the files of a node; specify the cluster file with -c, or the dev cluster with --dir")
	}
	if a.Namesrv != "" {
		return Usagef("--namesrv: this command works on the files of a node; specify the cluster file with -c, or the dev cluster with --dir")
	}
	return nil
}

// AddChange adds the flags of a command that changes something.
func (a *Admin) AddChange(cmd *cobra.Command) {
	a.NeedToken()
	cmd.Flags().DurationVar(&a.Timeout, "timeout", time.Minute, "maximum time to wait for the change")
}

// NeedToken marks a command that other machines may not run without the token, so that a token file that cannot be read is an error.
func (a *Admin) NeedToken() { a.needsToken = true }

// Configuration is that of the file of -c or of the dev cluster; nil if there is neither. A context or -n takes precedence over a dev cluster in the default directory.
func (a *Admin) Configuration() (file string, c *config.Loaded, err error) {
	if file = a.Settings.File; file != "" {
		c, err = config.Load(SourceOf(file, a.Settings.Env.Environ))
		return file, c, err
	}
	if named, err := a.Context(); err != nil || named.Name != "" || a.Namesrv != "" {
		return "", nil, err
	}
	d, err := dev.Open(cmp.Or(a.Dir, dev.DefaultDir))
	switch {
	case err == nil:
		return d.ConfigFile, &config.Loaded{Config: *d.Config}, nil
	case a.Dir != "" || !errors.Is(err, os.ErrNotExist):
		return "", nil, err
	}
	return "", nil, nil
}

// known returns the admin addresses to begin with. With only -n there are none.
func (a *Admin) known() ([]string, error) {
	if listed := nameservers.Split(a.Addresses...); len(listed) > 0 { // which may be the URL of a console
		return listed, nil
	} else if len(a.Addresses) > 0 {
		return nil, Usagef("--admin %q has no address; write it as host:port", a.Addresses)
	}
	if named, err := a.Context(); err != nil || named.Name != "" || a.Namesrv != "" {
		return named.Admin, err
	}
	_, c, err := a.Configuration()
	if err != nil {
		return nil, err
	}
	if a.discovers() {
		return nil, nil
	}
	if c == nil {
		return []string{adminDefault}, nil
	}
	return AdminAddresses(&c.Config), nil
}

// AdminAddresses are the admin ports of all nodes of a cluster file.
func AdminAddresses(c *config.Config) []string {
	var all []string
	for _, n := range c.Nodes() {
		if address := c.DialAdmin(n); !slices.Contains(all, address) { // on loopback each machine has the same
			all = append(all, address)
		}
	}
	return all
}

// Look asks every admin port that is known or that a member names, each once.
func (a *Admin) Look(cmd *cobra.Command) (*console.Nodes, error) {
	start, err := a.known()
	if err != nil {
		return nil, err
	}
	credentials, err := a.Credentials()
	if err != nil {
		return nil, err
	}
	if a.discovers() {
		return a.discover(cmd.Context(), credentials)
	}
	_, c, _ := a.Current(cmd.Context()) // known has reported an error that matters
	if a.current != nil {
		start = a.ports
	}
	f := credentials.LookAt(cmd.Context(), start)
	if len(f.Members) == 0 && len(f.Retired) > 0 {
		return nil, fmt.Errorf("the nodes that answer have only retired broker groups: %s", strings.Join(f.Retired, ", "))
	}
	if len(f.Members) == 0 {
		return nil, a.unanswered(f)
	}
	if len(f.Retired) > 0 && len(f.Silent) > 0 && len(a.Addresses) == 0 { // the file may list nodes that only retired broker groups had
		if c != nil {
			f = credentials.LookAt(cmd.Context(), AdminAddresses(WithoutRetired(c, f)))
		}
	}
	if c != nil && (a.Settings.File != "" || a.Dir != "") { // the file may have broker groups that the nodes do not know yet
		f.Known = append(f.Known, groupNames(&c.Config)...)
	}
	return f, nil
}

// discovers reports whether the admin ports are found through a NameServer.
func (a *Admin) discovers() bool { return a.nameServers() != "" }

// nameServers returns those through which the admin ports are found, or "". They are chosen once, so that a command
// stays with its cluster while nodes restart.
func (a *Admin) nameServers() string {
	switch {
	case len(a.Addresses) > 0:
		return ""
	case a.Namesrv != "":
		return a.Namesrv
	case a.implied != nil:
		return *a.implied
	}
	a.implied = new("")
	variable := invocation.EnvValue(a.Settings.Env.Environ, "NAMESRV_ADDR")
	if c, _ := a.connection(); c.Name != "" && len(c.Admin) == 0 {
		a.implied = &c.Namesrv
	} else if c.from == "" && variable != "" && !a.localOnly && isUnused(a.Settings.Env, adminDefault) {
		a.implied = &variable
	}
	return *a.implied
}

// Groups returns the broker groups that a command without --group may be about. A cluster file or a NameServer stands for the whole cluster, including the
// broker groups that are down. Admin ports stand for the broker groups that run there, unless one of them belongs to no broker group that has answered.
func (a *Admin) Groups(f *console.Nodes) []string {
	wholeCluster := a.discovers()
	if len(a.Addresses) == 0 {
		_, c, _ := a.Configuration() // Look has reported an error
		wholeCluster = wholeCluster || c != nil
	}
	named, _ := a.known()
	if wholeCluster || slices.ContainsFunc(named, func(port string) bool { return !slices.Contains(f.Ports(), port) }) {
		return append(f.Groups(), f.Unseen()...)
	}
	return f.Groups()
}

// TheGroup is the group that the command is about.
func (a *Admin) TheGroup(f *console.Nodes) (string, error) {
	names := a.Groups(f)
	switch {
	case a.Group == "" && len(names) == 1:
		return names[0], nil
	case a.Group == "":
		return "", Usagef("there are several broker groups; add --group %s", strings.Join(names, "|"))
	}
	return a.Group, Knows(f, a.Group)
}

// OnLeader finds the group and calls do with a client of its leader's admin port, or of any member, which names the leader.
func (a *Admin) OnLeader(cmd *cobra.Command, do func(ctx context.Context, c console.Client, group string) error) error {
	f, err := a.Look(cmd)
	if err != nil {
		return err
	}
	group, err := a.TheGroup(f)
	if err != nil {
		return err
	}
	ctx, cancel := WithTimeout(cmd.Context(), a.Timeout)
	defer cancel()
	leader, err := LeaderClient(a.awaitLeader(cmd, f, group), group)
	if err != nil {
		return err
	}
	return do(ctx, leader, group)
}

// awaitLeader looks again until group has a leader: an election may be under way. Who asks the result for it says what is missing.
func (a *Admin) awaitLeader(cmd *cobra.Command, f *console.Nodes, group string) *console.Nodes {
	ctx, cancel := WithTimeout(cmd.Context(), ElectionWait)
	defer cancel()
	_ = wait.Until(ctx, func() bool {
		if f.Leader(group) != nil || f.HiddenLeader(group) != "" {
			return true
		}
		if again, err := a.Look(cmd); err == nil {
			f = again
		}
		return false
	})
	return f
}
