package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

func newConfig(env command.Environment) *cobra.Command {
	return command.Group("config", "Make, check and show cluster files", `  raftmq config init cluster.hcl --hosts 10.0.0.10,10.0.0.11,10.0.0.12
  raftmq config validate cluster.hcl
  raftmq config show cluster.hcl --node n0`,
		newConfigInit(), newConfigCertificate(), newConfigConvert(), newConfigValidate(), newConfigShow(env))
}

// The secret of the members and the token of the admin ports lie beside a cluster file.
const (
	raftSecretFile = "raft.secret"
	adminTokenFile = "admin.token"
)

type configInitCommand struct {
	hosts  []string
	name   string
	format string
	full   bool
	tls    bool
}

func newConfigInit() *cobra.Command {
	o := &configInitCommand{}
	cmd := &cobra.Command{
		Use:   "init [FILE]",
		Short: "Write a commented cluster file with a fresh Raft secret",
		Long: `Write the file of a cluster of one broker group with a node on each host. With FILE, which must not exist, the secret of the
members goes into raft.secret beside it and the token of the admin ports into admin.token; copy all three to every machine. Without FILE everything
is printed, secret and token in it.`,
		Example: `  raftmq config init cluster.hcl --hosts 10.0.0.10,10.0.0.11,10.0.0.12
  raftmq config init cluster.hcl --hosts 10.0.0.10,10.0.0.11,10.0.0.12 --tls
  raftmq config init cluster.yaml --full`,
		Args: command.Usage(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.check(); err != nil {
				return err
			}
			if len(args) == 0 && o.tls {
				return command.Usagef("--tls: certificates are files; name the cluster file beside which they go")
			}
			if len(args) == 0 {
				return o.printTo(cmd)
			}
			return o.writeTo(cmd, args[0])
		},
	}
	cmd.Flags().StringSliceVar(&o.hosts, "hosts", []string{"10.0.0.10", "10.0.0.11", "10.0.0.12"}, "`HOSTS`, one for each node")
	cmd.Flags().StringVar(&o.name, "name", "RaftNode00", "`NAME` of the broker group")
	cmd.Flags().StringVar(&o.format, "format", "hcl", "`FORMAT` when it is printed: hcl or yaml")
	cmd.Flags().BoolVar(&o.tls, "tls", false, "make certificates for the nodes and one for clients, too")
	cmd.Flags().BoolVar(&o.full, "full", false, "write every key with its default")
	return cmd
}

// check checks what goes into the file; a list may have spaces behind its commas.
func (o *configInitCommand) check() error {
	if err := config.CheckForm("name", o.name); err != nil {
		return command.Usagef("--name: %w", err)
	}
	for i, host := range o.hosts {
		o.hosts[i] = strings.TrimSpace(host)
		if err := checkHost("--hosts", o.hosts[i]); err != nil {
			return err
		}
	}
	if n := len(o.hosts); n%2 == 0 && n > 0 { // a file may have it for a while, see raft add-peer
		return command.Usagef("--hosts: %d voters survive no more failures than %d: use 1, 3, 5 or 7", n, n-1)
	}
	return nil
}

// checkHost checks the host of a flag, which others are to dial.
func checkHost(flag, host string) error {
	if config.CheckForm("address", config.JoinAddress(host, 1)) != nil {
		return command.Usagef("%s: %q is no host that others can dial; write an address or a name without a port, e.g. 10.0.0.10", flag, host)
	}
	return nil
}

// cluster is a configuration with one node on each host.
func (o *configInitCommand) cluster() config.Config {
	c := config.Default()
	c.DataDir = "/var/lib/raftmq"
	c.Namesrv.Addrs = nil
	b := config.DefaultBroker()
	b.Name = o.name
	for i, host := range o.hosts {
		c.Namesrv.Addrs = append(c.Namesrv.Addrs, config.JoinAddress(host, 9876))
		b.Peers = append(b.Peers, config.Peer{ID: fmt.Sprintf("n%d", i), Raft: config.JoinAddress(host, 40911), Client: config.JoinAddress(host, 10911)})
	}
	c.Brokers = []config.Broker{b}
	if slices.ContainsFunc(o.hosts, func(host string) bool { return !config.IsLoopback(host) }) {
		c.Admin.Listen = ":8082" // the commands of one machine ask and change the others
	}
	return c
}

func (o *configInitCommand) text(c config.Config, format string) []byte {
	head := "# Start on each machine: raftmq namesrv -c FILE, and raftmq broker -c FILE --node n0 (n1, n2, …).\n# See every key with its default: raftmq config show FILE\n\n"
	return append([]byte(head), config.Write(c, config.Writing{Format: format, Docs: true, OnlyChanged: !o.full, Reveal: true})...)
}

func (o *configInitCommand) printTo(cmd *cobra.Command) error {
	if o.format != "hcl" && o.format != "yaml" {
		return command.Usagef("--format %s: write hcl or yaml", o.format)
	}
	c := o.cluster()
	c.Brokers[0].Raft.Secret, c.Admin.Token = config.NewSecret(), config.NewSecret()
	if problems := c.Validate(); len(problems) > 0 {
		return problems
	}
	_, err := cmd.OutOrStdout().Write(o.text(c, o.format))
	return err
}

func (o *configInitCommand) writeTo(cmd *cobra.Command, file string) error {
	format := config.Format(file)
	if format != "hcl" && format != "yaml" {
		return command.Usagef("%s: a configuration file ends in .hcl, .yaml or .yml", file)
	}
	c := o.cluster()
	c.Brokers[0].Raft.SecretFile, c.Admin.TokenFile = raftSecretFile, adminTokenFile
	if o.tls {
		c.TLS.CertFile, c.TLS.KeyFile, c.TLS.CAFile, c.TLS.BetweenNodes = certificatesDir+"/{node}.pem", certificatesDir+"/{node}.key", certificatesDir+"/ca.pem", true
	}
	if problems := c.Validate(); len(problems) > 0 {
		return problems
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if err := vfs.WriteNew(file, o.text(c, format), 0o644); err != nil {
		return err
	}
	for _, name := range []string{raftSecretFile, adminTokenFile} {
		name = filepath.Join(filepath.Dir(file), name)
		switch err := vfs.WriteNew(name, []byte(config.NewSecret()+"\n"), 0o600); {
		case errors.Is(err, os.ErrExist):
			fmt.Fprintf(cmd.ErrOrStderr(), "%s is there already and is kept\n", name)
		case err != nil:
			return err
		}
	}
	if o.tls {
		if err := o.writeCertificates(cmd, filepath.Join(filepath.Dir(file), certificatesDir)); err != nil {
			return err
		}
	}
	fmt.Fprintf(cmd.OutOrStdout(), "wrote %s, and %s and %s beside it\n", file, raftSecretFile, adminTokenFile)
	if !cmd.Flags().Changed("hosts") {
		fmt.Fprintf(cmd.OutOrStdout(), "its hosts are examples (%s): put yours in, or make it with --hosts\n", strings.Join(o.hosts, ", "))
	}
	fmt.Fprintf(cmd.OutOrStdout(), "copy all three to every machine, then: raftmq config validate %s\n", file)
	return nil
}

func newConfigValidate() *cobra.Command {
	return &cobra.Command{
		Use:     "validate FILE...",
		Short:   "Check cluster files and report every problem with its line",
		Example: "  raftmq config validate cluster.hcl",
		Args:    command.Usage(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			var all config.Problems
			for _, file := range args {
				c, err := config.Load(config.Source{File: file})
				var problems config.Problems
				switch {
				case errors.As(err, &problems):
					all = append(all, problems...)
				case err != nil:
					return err
				default:
					fmt.Fprintf(cmd.OutOrStdout(), "%s: ok, broker groups: %d, nodes: %s\n", file, len(c.Brokers), command.OrDash(strings.Join(c.Nodes(), " ")))
					warnSecrets(cmd.ErrOrStderr(), c)
					for _, w := range c.Warnings {
						fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s\n", w)
					}
				}
			}
			if len(all) > 0 {
				return all
			}
			return nil
		},
	}
}

// warnSecrets says which processes would not start for want of a secret. It is no problem of the file, which is also checked where the
// secret is not.
func warnSecrets(out io.Writer, c *config.Loaded) {
	for _, g := range c.Brokers {
		if _, err := g.Raft.LoadSecret(); err != nil {
			fmt.Fprintf(out, "warning: broker %s does not start here: raft secret_file: %v\n", g.Name, err)
		}
	}
	if _, err := c.Admin.LoadToken(); err != nil {
		fmt.Fprintf(out, "warning: brokers do not start here: %v\n", err)
	}
	if _, err := c.Namesrv.LoadSecret(); err != nil {
		fmt.Fprintf(out, "warning: brokers and NameServers do not start here: %v\n", err)
	}
}

func newConfigShow(env command.Environment) *cobra.Command {
	s := command.Settings{Env: env}
	var format string
	cmd := &cobra.Command{
		Use:     "show FILE",
		Short:   "Show the effective configuration with the origin of each value",
		Long:    "Merge the file, the environment (RAFTMQ_*, NAMESRV_ADDR) and flags over the defaults and show the result. Secrets are masked.",
		Example: "  raftmq config show cluster.hcl\n  RAFTMQ_LINGER=10s raftmq config show cluster.yaml -o yaml",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if format != "hcl" && format != "yaml" {
				return command.Usagef("--output %s: write hcl or yaml", format)
			}
			s.File = args[0]
			c, err := s.Load(cmd, nil)
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(config.Write(c.Config, config.Writing{Format: format, Origin: c.Origin}))
			return err
		},
	}
	s.Add(cmd, "node", "node", "", "`NODE` of the file that this machine is")
	cmd.Flags().StringVarP(&format, "output", "o", "hcl", "`FORMAT`: hcl or yaml")
	return cmd
}
