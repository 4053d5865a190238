package config

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// FindFile returns the cluster file in the directory path, which is the first of cluster.hcl, cluster.yaml and
// cluster.yml that exists. It returns any other path as it is.
func FindFile(path string) string {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return path
	}
	for _, name := range []string{"cluster.hcl", "cluster.yaml", "cluster.yml"} {
		if _, err := os.Lstat(filepath.Join(path, name)); err == nil {
			return filepath.Join(path, name)
		}
	}
	return filepath.Join(path, "cluster.hcl")
}

// resolvePaths expands a leading ~ in the paths of the file and makes them relative to it.
func (l *loader) resolvePaths(c *Config) {
	l.placeData(c)
	for i := range c.Brokers {
		l.resolveFile(c, "broker."+c.Brokers[i].Name+".raft.secret_file", &c.Brokers[i].Raft.SecretFile)
		l.resolveFile(c, "broker."+c.Brokers[i].Name+".raft.second_secret_file", &c.Brokers[i].Raft.SecondSecretFile)
	}
	l.resolveFile(c, "tls.cert_file", &c.TLS.CertFile)
	l.resolveFile(c, "tls.key_file", &c.TLS.KeyFile)
	l.resolveFile(c, "tls.ca_file", &c.TLS.CAFile)

	if l.fromFile("namesrv.secret_file") {
		l.resolveFile(c, "namesrv.secret_file", &c.Namesrv.SecretFile)
	}
	if l.fromFile("admin.token_file") {
		l.resolveFile(c, "admin.token_file", &c.Admin.TokenFile)
	}
	if l.fromFile("namesrv.second_secret_file") {
		l.resolveFile(c, "namesrv.second_secret_file", &c.Namesrv.SecondSecretFile)
	}
	if l.fromFile("admin.second_token_file") {
		l.resolveFile(c, "admin.second_token_file", &c.Admin.SecondTokenFile)
	}
	if l.fromFile("admin.password_file") {
		l.resolveFile(c, "admin.password_file", &c.Admin.PasswordFile)
	}

	t := &c.Tier
	if trimmed := strings.Trim(t.Prefix, "/"); trimmed != "" { // consoles of object stores show folders with slashes
		t.Prefix = trimmed
	}
	for _, p := range []struct {
		key  string
		path *string
	}{{"tier.access_key_file", &t.AccessKeyFile}, {"tier.secret_key_file", &t.SecretKeyFile}, {"tier.ca_file", &t.CAFile}, {"tier.directory", &t.Directory},
		{"tier.session_token_file", &t.SessionTokenFile}, {"tier.credentials_file", &t.CredentialsFile},
		{"tier.web_identity_token_file", &t.WebIdentityTokenFile}} {
		if l.fromFile(p.key) && *p.path != "" {
			*p.path = l.besideFile(l.expandHome(p.key, *p.path))
		}
	}
}

// resolveFile resolves the path of a secret or a certificate. Earlier releases expanded nothing, so a file that exists
// under the literal path stays in use.
func (l *loader) resolveFile(c *Config, key string, path *string) {
	if *path == "" || l.source.File == "" {
		return
	}
	if !l.fromFile(key) {
		*path = l.besideFile(*path)
		return
	}
	*path = l.besideFile(l.expandHome(key, *path))
	literal := l.besideFile(l.literals[key])
	exists := func(node string) bool {
		_, err := os.Stat(strings.ReplaceAll(literal, "{node}", node))
		return err == nil
	}
	if literal != *path && slices.ContainsFunc(append(c.Nodes(), NameServerNode), exists) {
		l.warn(key, fmt.Sprintf("%s expands to %s, but a file exists under the literal path %s and is used instead", key, *path, literal), "move the file to "+*path)
		*path = literal
	}
}

func (l *loader) besideFile(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(l.source.File), path)
}

func startsAtHome(path string) bool { return path == "~" || strings.HasPrefix(path, "~/") }

// shellSyntax matches what a shell would expand in a path and this package does not: ~user, $NAME and %NAME%.
var shellSyntax = regexp.MustCompile(`^~[^/]+|\$[A-Za-z_]\w*|%[A-Za-z_]\w*%`)

// expandHome replaces a leading ~ in the path of key with the home directory of the user who runs the process.
func (l *loader) expandHome(key, path string) string {
	if found := shellSyntax.FindString(path); found != "" {
		l.warn(key, fmt.Sprintf("%s contains %s, which is not expanded", key, found), "only ${NAME} and a leading ~/ are expanded")
	}
	if !startsAtHome(path) {
		return path
	}
	home, _ := lookupEnv(l.variables.env, "HOME")
	if home == "" {
		if u, err := user.Current(); err == nil {
			home = u.HomeDir
		}
	}
	if !filepath.IsAbs(home) {
		p := Problem{
			Key:     key,
			Message: key + " begins with ~, but this user has no home directory",
			Hint:    "set HOME, or write the full path",
		}
		l.point(&p)
		l.problems = append(l.problems, p)
		return path
	}
	return filepath.Join(home, path[1:])
}
