package haproxy

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
)

//go:embed haproxy.cfg.tmpl
var configTemplate string

//go:embed rules.nft.tmpl
var rulesTemplate string

// New returns the command "raftmq generate haproxy".
func New(env command.Environment) *cobra.Command {
	admin := command.Admin{Settings: command.Settings{Env: env}}
	var bind string
	var nftables bool
	cmd := &cobra.Command{
		Use:   "haproxy",
		Short: "Print an HAProxy configuration for a cluster",
		Long: `Print an HAProxy configuration that balances the client ports of every broker group, and the gRPC port. It
checks readiness on the admin ports, and resets the sessions of a failed member so that its clients reconnect
at once. If the cluster file has proxy_protocol.from, it passes on the clients' addresses.

All members of a broker group must advertise the load balancer as their client address, as in a file from
raftmq config init --balancer. The command asks the running cluster where its members are, so run it again
after they have moved.

If you have Java 4.x consumers, also load the output of --nftables on HAProxy's machine. Without it they
miss the reset, and pause for 30 s.`,
		Example: "  raftmq generate haproxy -c cluster.hcl > /etc/haproxy/haproxy.cfg\n  raftmq generate haproxy -c cluster.hcl --nftables > raftmq.nft",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if admin.Settings.File == "" {
				return command.Usagef("name the cluster file with -c FILE")
			}
			if err := command.CheckHost("--bind", bind); bind != "" && err != nil {
				return err
			}
			c, err := load(cmd, &admin)
			if err != nil {
				return err
			}
			templateText := configTemplate
			if nftables {
				templateText = rulesTemplate
			}
			text, err := generate(templateText, c, bind, cmd.ErrOrStderr())
			if err != nil {
				return fmt.Errorf("%s: %w", admin.Settings.File, err)
			}
			fmt.Fprint(cmd.OutOrStdout(), text)
			return command.PrintJSON(cmd, map[string]string{"config": text})
		},
	}

	admin.Settings.AddFile(cmd)
	admin.User.Add(cmd)
	cmd.Flags().StringVar(&bind, "bind", "", "`HOST` on which HAProxy listens (default: all interfaces, or the advertised loopback address)")
	cmd.Flags().BoolVar(&nftables, "nftables", false, "print the nftables rules that go with the configuration instead")
	return command.WithJSON(cmd)
}

// load returns the cluster file with the members of the running cluster.
func load(cmd *cobra.Command, admin *command.Admin) (*config.Loaded, error) {
	file, c, err := admin.Configuration()
	if err != nil {
		return nil, err
	}
	if _, err := frontAddresses(c); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	credentials, err := admin.Credentials()
	if err != nil {
		return nil, err
	}
	current := command.Current(cmd.Context(), c, credentials, admin.Settings.Env)
	if current == c {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: no node has said where the members run. If any have moved, run this command again while the cluster is up, "+
			"with its admin token or --access-key")
	}
	return current, nil
}

// frontAddresses returns the load balancer's address for each broker group of the cluster file.
func frontAddresses(c *config.Loaded) (map[string]string, error) {
	if len(c.Brokers) == 0 {
		return nil, errors.New("there is no broker group")
	}
	fronts := map[string]string{}
	for _, g := range c.WithLayout(nil).Brokers {
		if !g.OneAddress() && (len(g.Peers) > 1 || g.Peers[0].Listen == "") {
			return nil, fmt.Errorf("clients would bypass the load balancer: give every peer of broker group %q its address as client, "+
				"or create the file with raftmq config init --balancer IP", g.Name)
		}
		fronts[g.Name] = g.Peers[0].Client
	}
	return fronts, nil
}

// port is one port of HAProxy, with the members behind it.
type port struct {
	Name, Bind, Check string
	Servers           []server
}

// SourceMatch returns the nftables expression for the packets that HAProxy sends from this port.
func (p port) SourceMatch() string {
	host, number, _ := config.SplitAddress(p.Bind)
	switch ip, err := netip.ParseAddr(host); {
	case err != nil || ip.IsUnspecified():
		return fmt.Sprintf("tcp sport %d", number)
	case ip.Is4():
		return fmt.Sprintf("ip saddr %s tcp sport %d", host, number)
	}
	return fmt.Sprintf("ip6 saddr %s tcp sport %d", host, number)
}

type server struct {
	Node, Address, Admin, AdminHost string
	AdminPort                       int
}

// add puts a node behind the port, unless address is empty.
func (p *port) add(c *config.Config, node, address string) {
	if address != "" {
		host, number, _ := config.SplitAddress(c.DialAdmin(node))
		p.Servers = append(p.Servers, server{node, address, c.DialAdmin(node), host, number})
	}
}

func generate(templateText string, c *config.Loaded, bind string, warnings io.Writer) (string, error) {
	fronts, err := frontAddresses(c)
	if err != nil {
		return "", err
	}
	if len(c.ProxyProtocol.From) == 0 {
		fmt.Fprintln(warnings, "warning: proxy_protocol.from is not set, so all clients will have the load balancer's address and its rights")
	}
	var idle time.Duration
	for _, g := range c.Brokers {
		if slices.ContainsFunc(g.Peers, func(p config.Peer) bool { return p.Client != fronts[g.Name] }) {
			fmt.Fprintf(warnings, "warning: clients of broker group %s bypass the load balancer. List its members in the cluster file, "+
				"with the load balancer's address as client, and restart their nodes\n", g.Name)
		}
		idle = max(idle, g.Limits.IdleTimeout)
	}
	ports := portsOf(&c.Config, fronts, bind)
	if err := check(ports); err != nil {
		return "", err
	}
	var text strings.Builder
	err = template.Must(template.New("").Parse(templateText)).Execute(&text, map[string]any{
		"Ports": ports, "ProxyProtocol": len(c.ProxyProtocol.From) > 0, "IdleSeconds": int((idle + time.Minute).Seconds()),
	})
	return text.String(), err
}

func portsOf(c *config.Config, fronts map[string]string, bind string) (ports []port) {
	const probe = "/readyz?balancer"
	for _, g := range c.Brokers {
		if fronts[g.Name] == "" {
			continue
		}
		host, number, _ := config.SplitAddress(fronts[g.Name])
		client := port{Name: "client." + g.Name, Bind: bindAddress(bind, host, number), Check: probe + "&group=" + g.Name}
		vip := port{Name: "vip." + g.Name, Bind: g.VIP(client.Bind), Check: client.Check}
		for _, p := range g.Peers {
			client.add(c, p.ID, g.DialClient(&p))
			vip.add(c, p.ID, g.VIP(g.DialClient(&p)))
		}
		ports = append(ports, client, vip)
	}
	grpc := port{Name: "grpc", Check: probe}
	for _, node := range c.Nodes() {
		grpc.add(c, node, c.DialGRPC(node))
	}
	if len(grpc.Servers) > 0 {
		host, _, _ := config.SplitAddress(fronts[c.Brokers[0].Name])
		_, number, _ := config.SplitAddress(cmp.Or(c.GRPC.Listen, grpc.Servers[0].Address))
		grpc.Bind = bindAddress(bind, host, number)
	}
	return slices.DeleteFunc(append(ports, grpc), func(p port) bool { return len(p.Servers) == 0 })
}

// bindAddress returns where HAProxy listens for an advertised host, which may be a name or lie beyond a NAT gateway.
func bindAddress(bind, advertised string, number int) string {
	switch {
	case bind != "":
	case config.IsLoopback(advertised):
		bind = advertised
	case strings.Contains(advertised, ":"):
		bind = "::"
	}
	return config.JoinAddress(bind, number)
}

// check refuses ports that HAProxy would accept but could not serve.
func check(ports []port) error {
	bound := map[string]string{}
	for _, p := range ports {
		if other, taken := bound[p.Bind]; taken {
			return fmt.Errorf("HAProxy would listen on %s for both %s and %s: advertise different ports", p.Bind, other, p.Name)
		}
		bound[p.Bind] = p.Name
		for _, s := range p.Servers {
			if s.Address == p.Bind {
				return fmt.Errorf("HAProxy and node %s would both listen on %s: give the peer another port with client_listen or grpc", s.Node, p.Bind)
			}
			if host, _, _ := config.SplitAddress(s.Address); config.IsLoopback(s.AdminHost) && !config.IsLoopback(host) {
				return fmt.Errorf(`HAProxy cannot check node %s, whose admin port listens on loopback: set admin.listen = ":%d"`, s.Node, s.AdminPort)
			}
		}
	}
	return nil
}
