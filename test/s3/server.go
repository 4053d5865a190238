package s3

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/objectstore/s3store"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/test/harness"
)

const (
	bucket = "raftmq"
	region = "us-east-1"
)

// Keys may do everything. ReadOnlyKeys may read and list.
var (
	Keys         = s3store.Keys{Access: "raftmq-test", Secret: "raftmq-test-secret-key"}
	ReadOnlyKeys = s3store.Keys{Access: "raftmq-reader", Secret: "raftmq-reader-secret-key"}
)

// Server is a running S3 server with one bucket. It is stopped when the test ends.
type Server struct {
	address string
	process *harness.Process
}

// Options are those of an empty store in the bucket.
func (s *Server) Options() s3store.Options {
	return s3store.Options{Endpoint: "http://" + s.address, Region: region, Bucket: bucket, Prefix: "test", Keys: Keys}
}

// Tier is the tier block of a cluster that uses the bucket.
func (s *Server) Tier() config.Tier {
	t := config.Default().Tier
	t.Endpoint, t.Region, t.Bucket, t.AccessKey, t.SecretKey = "http://"+s.address, region, bucket, Keys.Access, Keys.Secret
	return t
}

// Pause begins an outage, in which requests get no response.
func (s *Server) Pause() error { return s.process.Signal(syscall.SIGSTOP) }

// Resume ends the outage.
func (s *Server) Resume() error { return s.process.Signal(syscall.SIGCONT) }

// Start starts SeaweedFS, and returns once the bucket accepts writes. That takes about 20 s, so share a server among
// subtests.
func Start(t testing.TB) *Server {
	t.Helper()
	if testing.Short() {
		t.Skip("starts an S3 server")
	}
	weed, err := exec.LookPath("weed")
	if err != nil {
		harness.Missing(t, "weed (SeaweedFS) is not in PATH; docs/internals/testing.md says how to install it")
	}
	return start(t, func(dir string, s3Port int, ports []int) *exec.Cmd {
		identities := fmt.Sprintf(`{"identities": [
			{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin", "Read", "List", "Write"]},
			{"name": "reader", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Read", "List"]}]}`,
			Keys.Access, Keys.Secret, ReadOnlyKeys.Access, ReadOnlyKeys.Secret)
		if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identities), 0o600); err != nil {
			t.Fatal(err)
		}
		args := []string{"server", "-dir=.", "-ip=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=1024", "-volume.max=64", "-volume.minFreeSpace=0",
			"-filer.localSocket=filer.sock", "-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock", "-s3.port.iceberg=0", fmt.Sprint("-s3.port=", s3Port)}
		for i, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
			args = append(args, fmt.Sprintf("-%s=%d", flag, ports[i]))
			if service, ok := strings.CutSuffix(flag, ".port.grpc"); ok { // no flag moves these sockets
				t.Cleanup(func() { os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", service, ports[i])) })
			}
		}
		return exec.Command(weed, args...)
	})
}

// start runs the server that command describes.
func start(t testing.TB, command func(dir string, s3Port int, otherPorts []int) *exec.Cmd) *Server {
	t.Helper()
	dir, base := t.TempDir(), harness.FreeBase(t)
	cmd := command(dir, base, []int{base + 1, base + 2, base + 3, base + 4, base + 5, base + 6, base + 7})
	cmd.Dir, cmd.Env = dir, append(cmd.Env, "HOME="+dir, "TMPDIR="+dir) // none of the user's settings or credentials
	s := &Server{address: fmt.Sprint("127.0.0.1:", base), process: harness.Start(t, cmd)}
	harness.Must(t, s.createBucket(s.process.Running))
	return s
}

// createBucket also waits for two writes in a row: SeaweedFS accepts one at once, and then delays the others until 15 s
// after its start.
func (s *Server) createBucket(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	client, err := minio.New(s.address, &minio.Options{Creds: credentials.NewStaticV4(Keys.Access, Keys.Secret, ""), Region: region, MaxRetries: 1})
	if err != nil {
		return err
	}
	began := time.Now()
	ready := func() bool {
		// A new request succeeds sooner than one that waits in the server's back-off. The limit grows, so that a slow machine
		// gets through too.
		ctx, cancel := context.WithTimeout(ctx, time.Second+time.Since(began)/20)
		defer cancel()
		if err = client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{Region: region}); strings.HasPrefix(minio.ToErrorResponse(err).Code, "BucketAlready") {
			err = nil
		}
		for i := 0; i < 2 && err == nil; i++ {
			_, err = client.PutObject(ctx, bucket, "_ready", strings.NewReader("x"), 1, minio.PutObjectOptions{})
		}
		return err == nil
	}
	if wait.Until(ctx, ready) != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	return nil
}
