package raft

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/pod"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// memberFlags name a member whose directory is on this machine.
type memberFlags struct {
	admin      command.Admin
	node, data string
}

func (o *memberFlags) add(cmd *cobra.Command, env command.Environment) {
	o.admin.Add(cmd, env)
	cmd.ValidArgsFunction = o.admin.CompleteNodes()
	o.admin.NeedToken()
	cmd.Flags().StringVar(&o.node, "node", "", "`NODE` name, as an alternative to the argument")
	cmd.Flags().StringVar(&o.data, "data", "", "data `DIRECTORY`, if the node is started with --data")
}

// localMember is the member that they name.
type localMember struct {
	config      *config.Config
	dev         *dev.Cluster // nil if somebody else starts the node
	node        string
	group       *config.Broker
	addresses   []string // admin ports of the cluster
	credentials *console.Credentials
	start       string // how the node is started, for people
	named       string // the flags that name the cluster, for people
	out         io.Writer
	limits      command.CopyLimits // of a rejoin
}

// resolveAll returns the node's member of the broker group of --group, or else all its members.
func (o *memberFlags) resolveAll(cmd *cobra.Command, args []string) ([]*localMember, error) {
	r, err := o.resolveNode(cmd, args)
	if err != nil {
		return nil, err
	}
	return r.members(o.admin.Group)
}

// resolveNode returns a localMember without its broker group.
func (o *memberFlags) resolveNode(cmd *cobra.Command, args []string) (*localMember, error) {
	if err := o.admin.IgnoreContext(); err != nil {
		return nil, err
	}
	r := &localMember{node: o.node, addresses: o.admin.Addresses, out: cmd.OutOrStdout()}
	if len(args) == 1 {
		if o.node != "" && o.node != args[0] {
			return nil, command.Usagef("two different nodes specified: %s and %s", args[0], o.node)
		}
		r.node = args[0]
	}
	if err := r.cluster(o); err != nil {
		return nil, err
	}
	var err error
	if r.credentials, err = o.admin.Credentials(); err != nil {
		return nil, err
	}
	own := &config.Loaded{Config: *r.config}
	own.Node = r.node // whose addresses in the file may be new
	current, ports := command.Locate(cmd.Context(), own, r.credentials, o.admin.Settings.Env)
	r.config = &current.Config
	if r.node == "" {
		return nil, command.Usagef("no node specified; available: %s", strings.Join(r.config.Nodes(), ", "))
	}
	if len(r.addresses) == 0 {
		r.addresses = ports
	}
	if r.config.Layout() != nil && !slices.Contains(own.Nodes(), r.node) {
		r.start += " --join " + strings.Join(r.config.RaftAddresses(r.config.Brokers[0].Name), ",")
	}
	if invocation.InContainer(o.admin.Settings.Env.Environ) {
		r.start = "docker start CONTAINER"
	}
	if pod.SwitchOf(r.config.NodeDir(r.node)).IsOff() {
		r.start = "raftmq node start " + r.named
	}
	if r.dev == nil || r.credentials.Token != "" {
		return r, nil
	}
	if err := r.dev.EnsureToken(); err != nil { // a node that this command starts gets it
		return nil, err
	}
	r.credentials.Token = r.dev.Credentials().Token
	return r, nil
}

// cluster loads the cluster file, or the dev cluster. A cluster file whose data lies in a dev cluster's directory is that cluster's.
func (r *localMember) cluster(o *memberFlags) (err error) {
	file, dir := o.admin.Settings.File, o.admin.Dir
	if file == "" {
		if dir == "" {
			dir = dev.DefaultDir
		}
		if r.dev, err = dev.Open(dir); err != nil {
			return command.Usagef("%w\nspecify the cluster file with -c, or the dev cluster with --dir", err)
		}
		r.named = "--dir " + shell.Quote(r.dev.Dir)
	} else {
		given := map[string]config.Flag{}
		if o.data != "" {
			given["data_dir"] = config.Flag{Name: "--data", Value: o.data}
		}
		c, err := config.Load(config.Source{File: file, Env: o.admin.Settings.Env.Environ, Flags: given})
		if err != nil {
			return err
		}
		if err := c.OneDataDir(); err != nil {
			return err
		}
		if r.config = &c.Config; r.node == "" {
			r.node = c.Node
		}
		abs, err := filepath.Abs(file)
		if err != nil {
			return err
		}
		if d, err := dev.Open(c.DataDir); err == nil && d.ConfigFile == abs {
			r.dev = d
		}
		r.start = "raftmq broker -c " + shell.Quote(file) + " --node " + r.node + command.DataFlag(o.data)
		r.named = "-c " + shell.Quote(file) + command.DataFlag(o.data)
	}
	if r.dev != nil {
		r.dev.Environ, r.config = o.admin.Settings.Env.Environ, r.dev.Config
	}
	return nil
}

// members returns a copy of r for the broker group, or for each broker group of the node if group is "".
func (r *localMember) members(group string) (all []*localMember, err error) {
	var names []string
	for _, g := range r.config.Groups(r.node) {
		if g.Name == group || group == "" {
			m := *r
			m.group = g
			all = append(all, &m)
		}
		names = append(names, g.Name)
	}
	switch {
	case len(names) == 0:
		return nil, command.Usagef("no broker group has a peer %q; available: %s", r.node, strings.Join(r.config.Nodes(), ", "))
	case len(all) == 0:
		return nil, command.Usagef("%s is not a peer of broker group %q; its broker groups: %s", r.node, group, strings.Join(names, ", "))
	}
	return all, nil
}

func (r *localMember) hasPeers() error {
	if len(r.group.Peers) < 2 {
		return command.Usagef("broker group %s has only one member, so there is no peer to restore it from", r.group.Name)
	}
	return nil
}

// self is the member as it answers now, nil if it does not run.
func (r *localMember) self(f *console.Nodes) *console.NodeMember {
	for i := range f.Members {
		if m := &f.Members[i]; m.Group == r.group.Name && m.Node == r.node {
			return m
		}
	}
	return nil
}

// setAside moves the directory that node has as a member of the group out of the way; over the empty place it is a new instance.
func (r *localMember) setAside(node string) error {
	dir := r.config.MemberDir(node, r.group.Name)
	aside := filepath.Join(r.config.NodeDir(node), command.SetAsideDir, r.group.Name+"-"+time.Now().UTC().Format("20060102T150405.000Z"))
	switch err := raftlog.SetAside(vfs.OS(), dir, aside); {
	case errors.Is(err, fs.ErrNotExist):
		fmt.Fprintf(r.out, "%s has no directory %s: nothing to set aside\n", node, dir)
	case err != nil:
		return err
	default:
		fmt.Fprintf(r.out, "set aside %s, now %s; delete it when you no longer need its data\n", dir, aside)
	}
	return nil
}
