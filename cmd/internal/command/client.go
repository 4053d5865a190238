package command

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
)

// ClientTimeout is how long a command tries to reach brokers unless it is told otherwise.
const ClientTimeout = 10 * time.Second

const namesrvDefault = "127.0.0.1:9876"

// Client are the flags of commands that talk to brokers as any RocketMQ client.
type Client struct {
	Env     Environment
	Namesrv string
	Timeout time.Duration
	// SkipContextUser is set if the command line gives the address of a broker, which must not get requests signed with
	// the context's password.
	SkipContextUser bool

	broker      string
	dir         string
	context     contextFlag
	settings    Settings
	credentials Credentials
	login       *Login      // replaces credentials
	found       *connection // see connection
}

// Add adds the flags of AddCluster and --timeout.
func (f *Client) Add(cmd *cobra.Command, env Environment) {
	f.AddCluster(cmd, env)
	cmd.Flags().DurationVar(&f.Timeout, "timeout", ClientTimeout, "maximum time to keep trying")
}

// AddCluster adds --namesrv, -c, --dir, --context and the user, for commands to which a timeout means something else.
func (f *Client) AddCluster(cmd *cobra.Command, env Environment) {
	f.Env = env
	cmd.Flags().StringVarP(&f.Namesrv, "namesrv", "n", "", "NameServer `ADDRESSES`, separated by ; (default: from -c or --dir, else NAMESRV_ADDR, else the context, else 127.0.0.1:9876)")
	f.settings.AddFile(cmd)
	cmd.Flags().StringVar(&f.dir, "dir", "", "`DIRECTORY` of a dev cluster")
	cmd.MarkFlagDirname("dir")
	f.AddUser(cmd)
}

// AddUser adds --context and the flags of the user who sends the requests.
func (f *Client) AddUser(cmd *cobra.Command) {
	f.context.add(cmd, f.Env.Environ)
	f.credentials.Add(cmd)
}

// AddFile adds --config without its shorthand, for commands in which -c has another meaning.
func (f *Client) AddFile(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.settings.File, "config", "", "cluster `FILE` in HCL or YAML")
	adaptFileFlag(cmd)
}

// HasFile reports whether a cluster file was given.
func (f *Client) HasFile() bool { return f.settings.File != "" }

// UseDev is --dir, for commands that declare that flag themselves.
func (f *Client) UseDev(dir string) { f.dir, f.found = dir, nil }

// IsNamed reports whether the command line says which cluster is meant.
func (f *Client) IsNamed() bool { return f.Namesrv+f.settings.File+f.dir+f.context.name != "" }

// UserFlags returns the flags of the user, without what a context or a cluster file adds.
func (f *Client) UserFlags() *Credentials { return &f.credentials }

// connection reads its source once, so that addresses, TLS and the user belong together.
func (f *Client) connection() (connection, error) {
	if f.found == nil {
		c, err := f.findConnection()
		if err != nil && f.Namesrv == "" { // -n works without the file
			return connection{}, err
		}
		f.found = &c
	}
	return *f.found, nil
}

func (f *Client) findConnection() (connection, error) {
	if file := f.settings.File; file != "" {
		c, err := config.Load(SourceOf(file, f.Env.Environ))
		if err != nil {
			return connection{}, err
		}
		return fileConnection(&c.Config, file), nil
	}
	if f.dir != "" {
		return devConnection(f.dir)
	}
	c, err := f.context.load(f.Env.Environ, f.Namesrv != "")
	switch {
	case err != nil:
	case c.Name != "" && c.Namesrv == "":
		err = Usagef("context %s has no NameServers; add them with: raftmq context set %[1]s --namesrv HOST:PORT", c.Name)
	case c.Name == "" && f.Namesrv == "" && invocation.EnvValue(f.Env.Environ, "NAMESRV_ADDR") == "" && !f.SkipContextUser:
		if local, err := devConnection(dev.DefaultDir); err == nil && (local.Namesrv == namesrvDefault || isUnused(f.Env, namesrvDefault)) {
			return local, nil
		}
	}
	return contextConnection(c), err
}

func devConnection(dir string) (connection, error) {
	d, err := dev.Open(dir)
	if err != nil {
		return connection{}, err
	}
	c := fileConnection(d.Config, "--dir "+dir)
	c.Namesrv, c.groups = d.Namesrv(), map[string][]string{d.Config.Cluster: d.GroupNames()}
	return c, nil
}

// Dialer returns how the command connects to NameServers and brokers; nil means in plain text.
func (f *Client) Dialer() (func(ctx context.Context, address string) (net.Conn, error), error) {
	c, err := f.connection()
	if err != nil {
		return nil, err
	}
	return c.dialer(f.Env.Environ)
}

// AddBroker adds --broker, for commands that may concern one broker group alone.
func (f *Client) AddBroker(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.broker, "broker", "", "use only this `BROKER` group (default: all)")
}

// TakeBroker returns --broker, and lets the client see all broker groups, for a command that applies the flag itself.
func (f *Client) TakeBroker() (name string) {
	name, f.broker = f.broker, ""
	return name
}

// Login is the user who sends the requests.
func (f *Client) Login() (Login, error) {
	if f.login != nil {
		return *f.login, nil
	}
	c, err := f.connection()
	if err != nil {
		return Login{}, err
	}
	if f.SkipContextUser {
		c = connection{}
	}
	return c.login(&f.credentials, f.Env.Environ)
}

// With calls do with a client and a context bounded by --timeout. An answer without a broker group that has no leader
// looks like a whole one, so that it is noted.
func (f *Client) With(cmd *cobra.Command, do func(ctx context.Context, c *client.Client) error) error {
	ctx, cancel := WithTimeout(cmd.Context(), f.Timeout)
	defer cancel()
	return f.Connect(func(c *client.Client) error {
		err := do(ctx, c)
		if err == nil {
			NoteAbsent(ctx, cmd, c)
		}
		return err
	})
}

// NoteAbsent names the broker groups whose part of an answer is missing.
func NoteAbsent(ctx context.Context, cmd *cobra.Command, c *client.Client) {
	if absent, err := c.Admin().Unrouted(ctx, ""); err == nil && len(absent) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "without %s: no leader is registered at the NameServer\n", strings.Join(absent, ", "))
	}
}

// Connect calls do with a client. Errors of the NameServer say which was asked, since forgetting to name it is the
// usual mistake.
func (f *Client) Connect(do func(c *client.Client) error) error {
	addresses, from := f.NameServers()
	to, err := f.connection()
	if err != nil {
		return err
	}
	var expected map[string][]string
	if f.Namesrv == "" {
		expected = to.groups
	}

	login, err := f.Login()
	if err != nil {
		return err
	}
	dial, err := f.Dialer()
	if err != nil {
		return err
	}
	if dial = f.Env.Bind(dial); dial == nil {
		dial = new(plainDialer).dial
	}

	c, err := client.New(client.Options{
		NameServers:    []string{addresses},
		Dial:           dial,
		Broker:         f.broker,
		Insist:         f.Timeout,
		ExpectedGroups: expected,
		AccessKey:      login.AccessKey,
		SecretKey:      login.SecretKey,
		Action:         rand.Text(),
	})
	if err != nil {
		return Usagef("%w (%s)", err, from)
	}
	defer c.Close()

	addresses = strings.Join(c.NameServers(), ";")
	var own *ExitError
	var answer *client.ResponseError
	switch err := login.Explain(f.withSuggestion(c, do(c))); {
	case err == nil, errors.As(err, &own): // a usage error has nothing to do with it
		return err
	case errors.Is(err, client.ErrTLSOnly):
		return fmt.Errorf("%w\nNameServer: %s (%s); for TLS, use -c with the cluster file or a context with --tls-ca, or set %s",
			err, addresses, from, authorityVariable)
	case errors.Is(err, client.ErrNoNameServer):
		return fmt.Errorf("%w\nNameServer: %s (%s); raftmq dev up starts a cluster on this machine", err, addresses, from)
	case errors.As(err, &answer) && answer.IsNotSupported() && slices.Contains(c.NameServers(), answer.Addr):
		return fmt.Errorf("%w\n%s (%s) may be a broker instead of a NameServer; the default NameServer port is 9876", err, answer.Addr, from)
	case errors.Is(err, client.ErrNoTopic):
		return fmt.Errorf("%w\nraftmq topic list shows the topics at NameServer %s (%s); raftmq topic create creates one", err, addresses, from)
	case errors.Is(err, client.ErrNoGroup):
		return fmt.Errorf("%w\nraftmq group list shows the consumer groups at NameServer %s (%s)", err, addresses, from)
	default:
		return fmt.Errorf("%w\nNameServer: %s (%s)", err, addresses, from)
	}
}

// NameServers returns the addresses of NameServers, and where they are from.
func (f *Client) NameServers() (addresses, from string) {
	if f.Namesrv != "" {
		return f.Namesrv, "--namesrv"
	}
	if c, _ := f.connection(); c.Namesrv != "" { // Login reports the error
		return c.Namesrv, c.from
	}
	if value := invocation.EnvValue(f.Env.Environ, "NAMESRV_ADDR"); value != "" {
		return value, "NAMESRV_ADDR"
	}
	return namesrvDefault, "the default; change it with --namesrv or NAMESRV_ADDR"
}

// IsSystemTopic reports whether a topic is one that brokers make for themselves.
func IsSystemTopic(topic string, brokers []client.ClusterBroker) bool {
	for _, b := range brokers {
		if topic == b.Name || topic == b.Cluster || topic == b.Cluster+"_REPLY_TOPIC" {
			return true
		}
	}
	switch topic {
	case "TBW102", "SELF_TEST_TOPIC", "BenchmarkTest", "OFFSET_MOVED_EVENT", "SCHEDULE_TOPIC_XXXX", "TRANS_CHECK_MAX_TIME_TOPIC":
		return true
	}
	return strings.HasPrefix(topic, "%RETRY%") || strings.HasPrefix(topic, "%DLQ%") || strings.HasPrefix(strings.ToLower(topic), "rmq_sys_")
}
