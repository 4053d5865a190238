package command

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
)

// Variables that name the user of a command and its password.
const (
	accessKeyVariable = "ROCKETMQ_ACCESS_KEY"
	secretKeyVariable = "ROCKETMQ_SECRET_KEY"
)

// Credentials are the flags that say which user sends the requests.
type Credentials struct {
	prefix, accessKey, secretFile string
	stderr                        func() io.Writer // for one warning; nil afterwards
}

// Add adds --access-key and --secret-key-file.
func (c *Credentials) Add(cmd *cobra.Command) {
	c.stderr = cmd.ErrOrStderr
	cmd.Flags().StringVar(&c.accessKey, "access-key",
		"", "`USER` to authenticate as (default: "+accessKeyVariable+", else the user in $ROCKETMQ_HOME/conf/tools.yml)")
	cmd.Flags().StringVar(&c.secretFile, "secret-key-file", "", "`FILE` that contains the user's password (default: "+secretKeyVariable+")")
}

// AddFrom adds --from-access-key and --from-secret-key-file, for a command that reads another cluster. Without them the
// user is that of Add.
func (c *Credentials) AddFrom(cmd *cobra.Command) {
	c.prefix = "from-"
	cmd.Flags().StringVar(&c.accessKey, "from-access-key", "", "`USER` for the old cluster (default: the same as for the new cluster)")
	cmd.Flags().StringVar(&c.secretFile, "from-secret-key-file", "", "`FILE` that contains the password for the old cluster")
}

// Given reports whether a flag names a user.
func (c *Credentials) Given() bool { return c.accessKey != "" || c.secretFile != "" }

// Login is a user with its password; the zero Login is nobody.
type Login struct {
	AccessKey, SecretKey string
	from                 string
	missing              string // why the file of RocketMQ's tools has yielded no user
}

// Load finds the user: of the flags, else of the environment, else of the file that RocketMQ's own tools read.
func (c *Credentials) Load(environ []string) (l Login, err error) {
	l = Login{
		AccessKey: invocation.EnvValue(environ, accessKeyVariable),
		SecretKey: invocation.EnvValue(environ, secretKeyVariable),
		from:      accessKeyVariable,
	}
	if c.accessKey != "" {
		l.AccessKey, l.from = c.accessKey, "--"+c.prefix+"access-key"
	}
	if c.secretFile != "" {
		if l.SecretKey, err = ReadSecret(c.secretFile); err != nil {
			return Login{}, Usagef("--%ssecret-key-file: %w", c.prefix, err)
		}
	}

	switch {
	case l.AccessKey != "" && l.SecretKey != "":
		return l, nil
	case l.AccessKey != "":
		return Login{}, Usagef("user %s (%s) has no password: set %s, or use --%ssecret-key-file FILE", l.AccessKey, l.from, secretKeyVariable, c.prefix)
	case l.SecretKey != "":
		return Login{}, Usagef("a password is set but no user: set %s, or use --%saccess-key USER", accessKeyVariable, c.prefix)
	}

	if home := invocation.EnvValue(environ, "ROCKETMQ_HOME"); home != "" {
		if l, err = toolsLogin(filepath.Join(home, "conf", "tools.yml")); l.missing != "" && c.stderr != nil {
			fmt.Fprintln(c.stderr(), "warning:", l.missing)
			c.stderr = nil
		}
		return l, err
	}
	return Login{}, nil
}

// toolsLogin reads accessKey and secretKey of RocketMQ's tools.yml. Without the file, or one of both, there is no user,
// as for RocketMQ's tools.
func toolsLogin(file string) (Login, error) {
	text, err := config.ReadSmallFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return Login{}, nil
	}
	if err != nil {
		return Login{}, err
	}

	var tools struct {
		AccessKey string         `yaml:"accessKey"`
		SecretKey string         `yaml:"secretKey"`
		Others    map[string]any `yaml:",inline"`
	}
	if yaml.Unmarshal([]byte(config.PlainText(text)), &tools) != nil { // the error could quote the password
		if line, cause := config.PastedCause(config.PlainText(text)); line > 0 {
			return Login{}, Usagef("%s is invalid in line %d: %s", file, line, cause)
		}
		return Login{}, Usagef("%s is invalid; expected two lines, accessKey: USER and secretKey: PASSWORD", file)
	}
	if tools.AccessKey != "" && tools.SecretKey != "" {
		return Login{AccessKey: tools.AccessKey, SecretKey: tools.SecretKey, from: file}, nil
	}
	if tools.AccessKey+tools.SecretKey == "" && len(tools.Others) == 0 {
		return Login{}, nil
	}

	wanted := "accessKey"
	if tools.AccessKey != "" {
		wanted = "secretKey"
	}
	missing := fmt.Sprintf("%s is not used, because it has no %s", file, wanted)
	if near := config.Nearest(wanted, slices.Sorted(maps.Keys(tools.Others))); near != "" {
		missing += fmt.Sprintf("; is %+q misspelt?", near)
	}
	return Login{missing: missing}, nil
}

// Explain adds to a refusal what to set, if the broker did not know who asked, or that user may not.
func (l *Login) Explain(err error) error {
	switch {
	case !client.IsUnauthorized(err):
		return err
	case !client.IsUnknownUser(err):
		return fmt.Errorf("%w\na super user can allow it: raftmq acl allow USER ACTIONS RESOURCE", err)
	case l.missing != "":
		return fmt.Errorf("%w\nthe cluster requires authentication, and %s", err, l.missing)
	case l.AccessKey == "":
		return fmt.Errorf("%w\nthe cluster requires authentication: set %s and %s, or use --access-key and --secret-key-file",
			err, accessKeyVariable, secretKeyVariable)
	}
	if doubt := config.PasswordDoubt(l.SecretKey); doubt != "" {
		err = fmt.Errorf("%w\nthe password %s", err, doubt)
	}
	return fmt.Errorf("%w\nthe user name came from %s", err, l.from)
}
