package command

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/nameservers"
	"github.com/raftmq/raftmq/internal/shell"
)

// Context says how to reach one cluster. It holds the paths of files with secrets, never the secrets.
type Context struct {
	Name          string   `yaml:"-" json:"name"`
	Namesrv       string   `yaml:"namesrv,omitempty" json:"namesrv,omitempty"`
	Admin         []string `yaml:"admin,omitempty" json:"admin,omitempty"`
	TokenFile     string   `yaml:"token_file,omitempty" json:"token_file,omitempty"`
	AccessKey     string   `yaml:"access_key,omitempty" json:"access_key,omitempty"`
	SecretKeyFile string   `yaml:"secret_key_file,omitempty" json:"secret_key_file,omitempty"`
	TLSCA         string   `yaml:"tls_ca,omitempty" json:"tls_ca,omitempty"`
	TLSCert       string   `yaml:"tls_cert,omitempty" json:"tls_cert,omitempty"`
	TLSKey        string   `yaml:"tls_key,omitempty" json:"tls_key,omitempty"`
	AdminTLS      bool     `yaml:"admin_tls,omitempty" json:"admin_tls,omitempty"` // admin ports are never asked in plain text
}

// Contexts is the content of the context file.
type Contexts struct {
	Current string             `yaml:"current,omitempty"`
	ByName  map[string]Context `yaml:"contexts"`

	file string // "" if the environment names no directory for it
}

// contextFile returns the path of the context file, or "". It depends only on environ, so that an in-process test never
// sees the real home directory.
func contextFile(environ []string) string {
	for _, place := range []struct{ variable, below string }{{"XDG_CONFIG_HOME", ""}, {"APPDATA", ""}, {"HOME", ".config"}} {
		if dir := invocation.EnvValue(environ, place.variable); filepath.IsAbs(dir) {
			return filepath.Join(dir, place.below, "raftmq", "contexts.yaml")
		}
	}
	return ""
}

// LoadContexts reads the context file. Without the file there are no contexts.
func LoadContexts(environ []string) (*Contexts, error) {
	all := &Contexts{file: contextFile(environ)}
	if all.file == "" {
		return all, nil
	}
	// Stat is refused for a directory that the user cannot enter, such as the HOME that su or a container leaves behind.
	if _, err := os.Stat(all.file); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return all, nil
	}
	text, err := config.ReadFile(all.file)
	if err != nil {
		return nil, err
	}
	decoder := yaml.NewDecoder(strings.NewReader(config.PlainText(text)))
	decoder.KnownFields(true)
	if err := decoder.Decode(all); err != nil && !errors.Is(err, io.EOF) {
		if line, cause := config.PastedCause(config.PlainText(text)); line > 0 {
			return nil, Usagef("%s:%d: %s", all.file, line, cause)
		}
		return nil, Usagef("%s: %w", all.file, err)
	}
	return all, nil
}

// Names returns the sorted names of the contexts.
func (all *Contexts) Names() []string { return slices.Sorted(maps.Keys(all.ByName)) }

// Find returns a context, or a usage error.
func (all *Contexts) Find(name string) (Context, error) {
	c, ok := all.ByName[name]
	if !ok {
		return c, Usagef("there is no context %q; raftmq context list shows the existing contexts%s", name, Suggest(name, all.Names()))
	}
	c.Name = name
	return c, nil
}

// Save replaces the context file in one step.
func (all *Contexts) Save() error {
	if all.file == "" {
		return Usagef("there is no directory for the context file; set HOME or XDG_CONFIG_HOME")
	}
	text, err := yaml.Marshal(all)
	if err != nil {
		return err
	}
	dir := filepath.Dir(all.file)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, "contexts-*.tmp")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", all.file, err)
	}
	return os.Rename(f.Name(), all.file)
}

// CompleteContexts completes the name of a context.
func CompleteContexts(environ []string) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
		if all, err := LoadContexts(environ); err == nil {
			names = all.Names()
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// contextFlag is --context. It reads the file once, so that addresses and credentials always come from the same
// context.
type contextFlag struct {
	cmd    *cobra.Command // nil if the command has no such flag
	name   string
	loaded bool
	found  Context
	err    error
}

func (f *contextFlag) add(cmd *cobra.Command, environ []string) {
	f.cmd = cmd
	cmd.Flags().StringVar(&f.name, "context", "", "`NAME` of the context to use (default: the current one, unless NAMESRV_ADDR names other NameServers)")
	cmd.RegisterFlagCompletionFunc("context", CompleteContexts(environ))
}

// load returns the context of a command, or the zero Context. No part of a context applies if the user has given
// addresses, so its credentials never go to them.
func (f *contextFlag) load(environ []string, hasAddresses bool) (Context, error) {
	if hasAddresses {
		return Context{}, nil
	}
	if !f.loaded {
		f.loaded = true
		f.found, f.err = findContext(environ, f.name)
		if f.cmd != nil && f.name == "" && f.found.Name != "" && invocation.EnvValue(environ, "NAMESRV_ADDR") == "" {
			if local, err := dev.Open(dev.DefaultDir); err == nil {
				NoteOtherCluster(f.cmd, environ, local)
			}
		}
	}
	if f.name == "" && f.found.IsOverridden(environ) {
		return Context{}, nil
	}
	return f.found, f.err
}

// NoteOtherCluster says so if commands without flags reach another cluster than a dev cluster that the user may mean.
func NoteOtherCluster(cmd *cobra.Command, environ []string, local *dev.Cluster) {
	source, addresses := "NAMESRV_ADDR", invocation.EnvValue(environ, "NAMESRV_ADDR")
	if current, _ := findContext(environ, ""); addresses == "" {
		source, addresses = fmt.Sprintf("the current context %q", current.Name), current.Namesrv
	}
	if addresses != "" && !slices.Contains(nameservers.Split(addresses), local.Namesrv()) {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: commands use %s (%s), not the dev cluster; for that, run: export NAMESRV_ADDR=%s\n",
			source, Plain(addresses), shell.Quote(local.Namesrv()))
	}
}

// IsOverridden reports whether NAMESRV_ADDR names a NameServer that the context does not have.
func (c Context) IsOverridden(environ []string) bool {
	variable, own := invocation.EnvValue(environ, "NAMESRV_ADDR"), nameservers.Split(c.Namesrv)
	named := nameservers.Split(variable)
	if len(named) == 0 {
		return variable != ""
	}
	return slices.ContainsFunc(named, func(address string) bool { return !slices.Contains(own, address) })
}

// findContext returns the named context, or the current one for "".
func findContext(environ []string, name string) (Context, error) {
	all, err := LoadContexts(environ)
	switch {
	case err != nil:
		return Context{}, err
	case name != "":
		return all.Find(name)
	case all.Current != "":
		return all.Find(all.Current)
	}
	return Context{}, nil
}
