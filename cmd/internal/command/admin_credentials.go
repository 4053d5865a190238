package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/health"
)

// Credentials returns what the command shows the admin ports: the token of --token-file, of the context, of the cluster
// file or of the dev cluster, and the user.
//
// Most commands need neither while authentication is off. A source that was not named by its own flag is therefore
// skipped if it cannot be read, unless the command has called NeedToken.
func (a *Admin) Credentials() (*console.Credentials, error) {
	to, _ := a.connection() // Login returns the error
	c := &console.Credentials{Dial: to.adminDialer(a.Settings.Env.Environ)}
	login, err := a.Login()
	if err != nil && a.User.Given() {
		return nil, err
	}
	c.User = login.AccessKey
	c.Password = login.SecretKey
	a.skipped = err
	if c.Token, err = a.Token(); err != nil && (a.needsToken || a.tokenFile != "") {
		return nil, err
	}
	a.skipped = errors.Join(a.skipped, err)
	if doubt := config.PasswordDoubt(c.Token); doubt != "" {
		a.skipped = errors.Join(a.skipped, fmt.Errorf("the admin token %s", doubt))
	}
	if c.Token != "" {
		c.Trusted = a.named()
	} else if _, cluster, err := a.Configuration(); err == nil && cluster != nil && a.Settings.File == "" {
		// The token of a dev cluster only signs: --admin may name another cluster, and processes that were started without
		// the token would refuse it.
		c.Token, err = cluster.Admin.LoadToken()
		a.skipped = errors.Join(a.skipped, err)
	}
	return c, nil
}

// CredentialsFor returns the token and the TLS settings of a cluster file, for a command without the flags of Admin.
func CredentialsFor(c *config.Config, environ []string) *console.Credentials {
	token, _ := c.Admin.LoadToken() // a node that needs it says so
	return &console.Credentials{Token: token, Dial: fileConnection(c, "").adminDialer(environ)}
}

// connection returns that of the cluster file, the dev cluster or the context.
func (a *Admin) connection() (connection, error) {
	named, err := a.Context()
	isElsewhere := len(a.Addresses) > 0 && a.Settings.File == "" && a.Dir == ""  // than the dev cluster in the default directory
	if file, c, _ := a.Configuration(); err == nil && c != nil && !isElsewhere { // Look reports an error that matters
		return fileConnection(&c.Config, file), nil
	}
	return contextConnection(named), err
}

// Login is the user who sends the requests.
func (a *Admin) Login() (Login, error) {
	c, err := a.connection()
	if err != nil {
		return Login{}, err
	}
	return c.login(&a.User, a.Settings.Env.Environ)
}

// Dialer returns how the command connects to the client ports of brokers; nil means in plain text.
func (a *Admin) Dialer() (func(ctx context.Context, address string) (net.Conn, error), error) {
	c, err := a.connection()
	if err != nil {
		return nil, err
	}
	dial, err := c.dialer(a.Settings.Env.Environ)
	return a.Settings.Env.Bind(dial), err
}

// Token is the one of --token-file, else that of the context or the cluster file, "" if there is none.
func (a *Admin) Token() (string, error) {
	c, err := a.Context()
	if err != nil {
		return "", err
	}
	if a.tokenFile != "" || a.Settings.File == "" {
		return config.Admin{TokenFile: cmp.Or(a.tokenFile, c.TokenFile)}.LoadToken()
	}
	_, cluster, err := a.Configuration()
	if err != nil {
		return "", err
	}
	return cluster.Admin.LoadToken()
}

// named returns the admin addresses that the operator has given, as opposed to those that a node names.
func (a *Admin) named() []string {
	all, _ := a.known() // Look reports the error
	if len(a.Addresses) > 0 && a.Settings.File != "" {
		if _, c, err := a.Configuration(); err == nil {
			all = append(AdminAddresses(&c.Config), all...)
		}
	}
	return all
}

// Denied returns an error if an admin port wanted other credentials, else nil. Such a node runs, so a command must not
// treat it as stopped.
func Denied(f *console.Nodes) error {
	if len(f.Denied) == 0 {
		return nil
	}
	var err error = f.Denied[0]
	if console.HasExpiredCertificate(err) {
		err = fmt.Errorf("%w\n→ %s", err, health.RenewCertificate)
	}
	if len(f.Denied) > 1 {
		err = fmt.Errorf("%w\n%d more admin ports refuse the request", err, len(f.Denied)-1)
	}
	return err
}

// unanswered explains why no member was found.
func (a *Admin) unanswered(f *console.Nodes) error {
	if err := Denied(f); err != nil {
		return errors.Join(err, a.skipped)
	}
	return fmt.Errorf("no admin port answers:\n  %s\nspecify one with --admin HOST:PORT, a cluster file with -c, or a dev cluster with --dir", strings.Join(f.Silent, "\n  "))
}

// Headline returns the lines with which a command's output begins: the cluster's first problem, and what to do.
func Headline(f *console.Nodes) (lines string) {
	for line := range strings.Lines(f.Verdict().Headline()) {
		lines += Readable(strings.TrimSuffix(line, "\n")) + "\n"
	}
	return lines
}
