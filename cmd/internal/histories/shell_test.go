package histories

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/test/simcluster"
)

// fleet is machines on which the package is installed.
type fleet struct {
	*world
	repository string
	shells     map[string]*shell // by host
}

// shell is a root shell in /etc/raftmq of one machine. It runs raftmq, and imitates the few other programs that the
// manual uses. Any other command fails the test. Files have no owners here; scripts/packages.sh tests those.
type shell struct {
	*fleet
	host, root string
	machine    *simcluster.Node
	stops      map[string]func() // of the running systemd units
	screen     *job              // what the last line has printed, on both streams
}

func newFleet(c *simcluster.Cluster, repository string) *fleet {
	f := &fleet{world: newWorld(c), repository: repository, shells: map[string]*shell{}}
	c.OnBoot = nil // systemctl starts the services
	return f
}

// install returns an empty machine. Any other with that address is destroyed.
func (f *fleet) install(number int) *shell {
	s := &shell{fleet: f, host: fmt.Sprint(production, number), root: vfs.LargeMemDir(f.T), stops: map[string]func(){}, screen: &job{}}
	if old := f.shells[s.host]; old != nil {
		old.destroy()
	}
	s.machine = f.AddNode(s.host, s.host)
	s.machine.Boot()
	f.Must(os.MkdirAll(s.path("."), 0o700))
	f.Must(os.MkdirAll(s.path("/var/lib/raftmq"), 0o700))
	f.shells[s.host] = s
	return s
}

func (s *shell) destroy() { s.machine.Crash() }

var execStart = regexp.MustCompile(`(?m)^ExecStart=/usr/bin/raftmq (.*?)( --supervise)?$`)

// startUnit runs the command line of the real systemd unit.
func (s *shell) startUnit(name string) {
	if s.stops[name] != nil {
		return
	}
	unit, err := os.ReadFile(filepath.Join(s.repository, "deploy", name+".service"))
	s.Must(err)
	var environ []string
	if strings.Contains(string(unit), "EnvironmentFile=/etc/raftmq/node.env") {
		environ = strings.Fields(s.read("node.env"))
	}
	p, line := s.machine.Process(), strings.Join(s.expand(string(execStart.FindSubmatch(unit)[1])), " ")
	ctx, cancel := context.WithCancel(p.Ctx)
	done := make(chan struct{})
	s.stops[name] = func() { cancel(); <-done }
	p.Go(func(context.Context) {
		defer close(done)
		s.supervise(ctx, p, line, environ)
	})
}

func (s *shell) stopUnit(name string) {
	if stop := s.stops[name]; stop != nil {
		stop()
		delete(s.stops, name)
	}
}

// path returns where a file of this machine, or root@HOST:FILE, really is.
func (s *shell) path(name string) string {
	if remote, ok := strings.CutPrefix(name, "root@"); ok {
		host, file, _ := strings.Cut(remote, ":")
		return s.shells[host].path(file)
	}
	if !strings.HasPrefix(name, "/") {
		name = "/etc/raftmq/" + name
	}
	return filepath.Join(s.root, name)
}

func (s *shell) read(name string) string {
	text, err := os.ReadFile(s.path(name))
	s.Must(err)
	return string(text)
}

func (s *shell) write(name, text string) { s.Must(os.WriteFile(s.path(name), []byte(text), 0o600)) }

func (s *shell) replace(name, old, text string) {
	if !strings.Contains(s.read(name), old) {
		s.T.Fatalf("%s lacks %q", name, old)
	}
	s.write(name, strings.ReplaceAll(s.read(name), old, text))
}

// files returns the real files of patterns, each of which must match.
func (s *shell) files(patterns ...string) (all []string) {
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(s.path(pattern))
		if len(matches) == 0 {
			s.T.Fatalf("%s has no %s", s.host, pattern)
		}
		all = append(all, matches...)
	}
	return all
}

// expand returns the arguments of raftmq, with real files for absolute paths.
func (s *shell) expand(line string) (args []string) {
	for word := range strings.FieldsSeq(line) {
		if strings.HasPrefix(word, "/") {
			args = append(args, s.files(word)...)
		} else {
			args = append(args, strings.Trim(word, `"`))
		}
	}
	return args
}

// raftmq runs the program once, and returns its standard output.
func (s *shell) raftmq(line string, variables ...string) (string, error) {
	s.T.Chdir(s.path("."))
	ctx, cancel := context.WithTimeout(s.Ctx, commandTimeMax)
	defer cancel()
	var stdout, stderr job
	env := command.Environment{
		Stdout: io.MultiWriter(&stdout, s.screen), Stderr: io.MultiWriter(&stderr, s.screen), Environ: []string{"XDG_CONFIG_HOME=" + s.path("/root/.config")},
	}
	env.Environ = append(env.Environ, variables...)
	err := s.execute(ctx, s.Net.Host(s.host), env, strings.Join(s.expand(line), " "))
	if err != nil {
		err = fmt.Errorf("raftmq %s: %w\n%s%s", line, err, stdout.output(), stderr.output())
	}
	return stdout.output(), err
}

// run runs lines that must succeed at the first attempt, except cluster status, with which the operator waits. It
// returns their output.
func (s *shell) run(lines ...string) (all string) {
	s.T.Helper()
	for _, line := range lines {
		s.note("%s# %s", s.host, line)
		s.screen = &job{}
		line, file, redirected := strings.Cut(strings.TrimPrefix(line, "sudo -u raftmq "), " > ")
		if out := s.program(line); redirected {
			s.write(file, out)
		} else if out != "" {
			s.note("%s", out)
			all += out
		}
	}
	return all
}

func (s *shell) program(line string) (out string) {
	s.T.Helper()
	var rest string
	var args []string
	is := func(prefix string) (ok bool) {
		rest, ok = strings.CutPrefix(line, prefix+" ")
		args = strings.Fields(rest)
		return ok
	}
	attempt := func() (err error) {
		out, err = s.raftmq(rest)
		return err
	}
	switch {
	case strings.Contains(line, " | grep "):
		return s.grep(line)
	case is("raftmq") && strings.HasPrefix(rest, "cluster status"):
		s.insist(attempt)
	case is("raftmq"):
		s.Must(attempt())
	case is("systemctl enable --now"), is("systemctl start"):
		for _, unit := range args {
			s.startUnit(unit)
		}
	case is("systemctl stop"):
		s.stopUnit(rest)
	case is("systemctl restart"):
		s.stopUnit(rest)
		s.startUnit(rest)
	case is("ssh"):
		return s.shells[strings.TrimPrefix(args[0], "root@")].program(strings.Join(args[1:], " "))
	case is("systemctl reload"):
		s.reload()
	case is("scp -rp"), is("scp"):
		s.copyFiles(args[:len(args)-1], args[len(args)-1])
	case is("mkdir -p"):
		s.Must(os.MkdirAll(s.path(rest), 0o700))
	case is("rm -r"), is("rm"):
		for _, file := range s.files(args...) {
			s.Must(os.RemoveAll(file))
		}
	case is("sed -i.old"):
		parts := strings.Split(args[0], "/")
		s.replace(args[1], parts[1], parts[2])
	case is("chown -R raftmq"):
		s.files(args...)
	case is("echo"):
		return rest + "\n"
	case is("openssl rand -hex"):
		return password + "\n"
	default:
		s.T.Fatalf("the test's shell cannot run %q", line)
	}
	return out
}

// grep runs "PROGRAM | grep WORD", which must find a line.
func (s *shell) grep(pipe string) string {
	program, word, _ := strings.Cut(pipe, " | grep ")
	all := s.program(program)
	s.screen = &job{}
	for line := range strings.Lines(all) {
		if strings.Contains(line, word) {
			fmt.Fprint(s.screen, line)
		}
	}
	if s.screen.output() == "" {
		s.T.Fatalf("%s finds nothing in:\n%s", pipe, all)
	}
	return s.screen.output()
}

// reload uses the admin port, because all machines share one process, which SIGHUP would reach.
func (s *shell) reload() {
	c, err := config.Load(config.Source{File: s.path("cluster.hcl")})
	s.Must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.read("tls/ca.pem")))
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := s.Net.Host(s.host).Dial(ctx, address)
		if err != nil {
			return nil, err
		}
		secured := tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: s.host})
		return secured, secured.HandshakeContext(ctx) // a lazy one would hold a mutex, which stops virtual time
	}
	token, err := c.Admin.LoadToken()
	s.Must(err)
	_, err = console.Reload(s.Ctx, console.Client{Address: s.host + ":8082", Token: token, Credentials: &console.Credentials{Dial: dial}})
	s.Must(err)
}

func (s *shell) copyFiles(patterns []string, target string) {
	for _, file := range s.files(patterns...) {
		name := target
		if strings.HasSuffix(target, "/") {
			name += filepath.Base(file)
		}
		if info, err := os.Stat(file); err == nil && info.IsDir() {
			s.Must(os.MkdirAll(s.path(name), 0o700))
			s.copyFiles([]string{strings.TrimPrefix(file, s.root) + "/*"}, name+"/")
			continue
		}
		text, err := os.ReadFile(file)
		s.Must(err)
		s.write(name, string(text))
	}
}
