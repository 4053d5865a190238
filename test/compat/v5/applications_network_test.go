package v5

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// nginxFile takes the servers and its own address. It borrows a node's certificate.
const nginxFile = `daemon off;
master_process off;
pid nginx.pid;
events { worker_connections 4096; }
http {
  access_log off;
  client_body_temp_path temp;
  proxy_temp_path temp;
  fastcgi_temp_path temp;
  uwsgi_temp_path temp;
  scgi_temp_path temp;
  upstream nodes { server %s; }
  server {
    listen %s http2 ssl;
    ssl_certificate tls/n0.pem;
    ssl_certificate_key tls/n0.key;
    location / { grpc_pass grpcs://nodes; }
  }
}
`

func (s *site) startNginx(t *testing.T) {
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		missing(t, err)
	}

	s.write(t, "nginx.conf", fmt.Appendf(nil, nginxFile, strings.Join(s.grpc, "; server "), s.nginx))
	s.spawn(t, nginx, "-p", s.dir, "-c", "nginx.conf", "-e", "stderr")
}

// link is the network of one application. Like a floating address, it leads to one target until that fails or the link
// is reset, and then to the next.
type link struct {
	address      string
	targets      []string
	isDown       atomic.Bool // new connections are closed
	losesAnswers atomic.Bool // nothing reaches the client, until the next reset

	mu    sync.Mutex
	moves int // how often the target has changed
	open  []net.Conn
	since time.Time // when the first of open was made
}

func startLink(t *testing.T, targets []string) *link {
	listener, err := net.Listen("tcp", loopback(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })

	l := &link{address: listener.Addr().String(), targets: targets}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go l.carry(client)
		}
	}()
	return l
}

func (l *link) carry(client net.Conn) {
	defer client.Close()
	server := l.connect(client)
	if server == nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		server.Close()
	}()

	buffer := make([]byte, 64<<10)
	for n, err := server.Read(buffer); err == nil; n, err = server.Read(buffer) {
		if !l.losesAnswers.Load() {
			_, _ = client.Write(buffer[:n]) // the other direction notices a failure
		}
	}
}

// connect returns a connection to the present target, or nil.
func (l *link) connect(client net.Conn) net.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isDown.Load() {
		return nil
	}
	for range l.targets {
		if server, err := net.Dial("tcp", l.targets[l.moves%len(l.targets)]); err == nil {
			if len(l.open) == 0 {
				l.since = time.Now()
			}
			l.open = append(l.open, client)
			return server
		}
		l.moves++
	}
	return nil
}

// connectedSince returns when the client first connected after the last reset.
func (l *link) connectedSince() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.since
}

// reset ends all connections.
func (l *link) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, client := range l.open {
		client.Close()
	}
	l.open = nil
	l.moves++
	l.losesAnswers.Store(false)
}
