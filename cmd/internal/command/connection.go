package command

import (
	"context"
	"net"
	"os"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/tlsport"
	"github.com/raftmq/raftmq/config"
)

// connection says how to reach and secure a cluster. All commands get it from a context or from a cluster file, and
// let flags and variables override its parts. The zero value means plain text and no user.
type connection struct {
	Context
	from     string              // the source, for messages
	needsTLS bool                // even without a CA, in which case the system trust store applies
	groups   map[string][]string // the broker groups of a cluster file, by cluster name

	signsOnly bool // the admin token is never sent, because requests to admin ports are not encrypted
}

// SecretsNeedTLS reports whether a cluster keeps passwords and the admin token out of plain HTTP, as one of config init
// --secure does. Enforced TLS alone does not, because scripts for older releases send them that way.
func SecretsNeedTLS(c *config.Config) bool { return c.TLS.Mode == "enforcing" && c.Admin.RequireLogin }

func contextConnection(c Context) connection {
	if c.Name == "" {
		return connection{}
	}
	return connection{Context: c, from: "context " + c.Name, signsOnly: c.TLSCA != "" && c.AccessKey != ""}
}

// fileConnection uses TLS only if the file enforces it: until then, some nodes may have no certificate.
func fileConnection(c *config.Config, from string) connection {
	to := connection{from: from, needsTLS: c.TLS.Mode == "enforcing", groups: map[string][]string{c.Cluster: groupNames(c)}}
	to.Namesrv, to.signsOnly = strings.Join(c.Namesrv.Addrs, ";"), SecretsNeedTLS(c)
	if isReadable(c.Admin.PasswordFile) {
		to.AccessKey, to.SecretKeyFile = c.Admin.User, c.Admin.PasswordFile
	}
	if !to.needsTLS {
		return to
	}
	// A machine has only some of the files that {node} stands for. config init writes those of "client".
	for _, name := range append([]string{"client", config.NameServerNode}, c.Nodes()...) {
		t := c.TLS.Of(name)
		if !isReadable(to.TLSCA) {
			to.TLSCA = t.CAFile
		}
		if t.ClientAuth == "require" && !isReadable(to.TLSKey) {
			to.TLSCert, to.TLSKey = t.CertFile, t.KeyFile
		}
	}
	return to
}

func isReadable(file string) bool {
	f, err := os.Open(file)
	if err == nil {
		f.Close()
	}
	return err == nil
}

// dialer returns nil for plain text.
func (c connection) dialer(environ []string) (func(context.Context, string) (net.Conn, error), error) {
	defaults := []string{authorityVariable + "=" + c.TLSCA, certificateVariable + "=" + c.TLSCert, keyVariable + "=" + c.TLSKey}
	if EnvValue(environ, certificateVariable) != "" && c.Name == "" { // that file may contain its key
		defaults = defaults[:1]
	}
	files, from := filesOf(append(defaults, environ...)), c.from
	if filesOf(environ) != (tlsport.Files{}) {
		from = authorityVariable + ", " + certificateVariable + ", " + keyVariable
	}
	if files == (tlsport.Files{}) && !c.needsTLS {
		return nil, nil
	}
	certificates, err := tlsport.Load(files, nil, func(error) {})
	if err != nil {
		return nil, Usagef("%s: TLS: %w", from, err)
	}
	return certificates.Dial, nil
}

// login returns the user of the flags or variables, else that of the connection.
func (c connection) login(flags *Credentials, environ []string) (Login, error) {
	if c.AccessKey == "" || flags.Given() || EnvValue(environ, accessKeyVariable) != "" || EnvValue(environ, secretKeyVariable) != "" {
		return flags.Load(environ)
	}
	secret, err := ReadSecret(c.SecretKeyFile)
	if err != nil {
		return Login{}, Usagef("the password of %s: %w", c.from, err)
	}
	return Login{AccessKey: c.AccessKey, SecretKey: secret, from: c.from}, nil
}
