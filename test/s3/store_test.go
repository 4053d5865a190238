package s3

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/s3store"
	"github.com/raftmq/raftmq/internal/objectstore/storetest"
)

var (
	minioProgram = flag.String("minio", "", "absolute path of MinIO's server, for TestMinIO")
	long         = flag.Bool("long", false, "also run the slow tests, as the full campaign does")
)

func TestSeaweedFS(t *testing.T) {
	t.Parallel()
	server := Start(t)
	testStore(t, server)
	t.Run("read-only keys are named", func(t *testing.T) {
		expectMisconfigured(t, open(t, server, func(o *s3store.Options) { o.Keys = ReadOnlyKeys }), "no permission")
	})
}

func TestMinIO(t *testing.T) {
	if *minioProgram == "" {
		t.Skip("needs -minio PROGRAM")
	}
	testStore(t, start(t, func(_ string, port int, _ []int) *exec.Cmd {
		cmd := exec.Command(*minioProgram, "server", fmt.Sprint("--address=127.0.0.1:", port), "data")
		cmd.Env = []string{"MINIO_ROOT_USER=" + Keys.Access, "MINIO_ROOT_PASSWORD=" + Keys.Secret, "MINIO_BROWSER=off", "MINIO_UPDATE=off"}
		return cmd
	}))
}

func open(t *testing.T, server *Server, change func(*s3store.Options)) *s3store.Store {
	o := server.Options()
	change(&o)
	store, err := s3store.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func expectMisconfigured(t *testing.T, store objectstore.Store, want string) {
	t.Helper()
	if err := objectstore.Probe(t.Context(), store, "probe"); !errors.Is(err, objectstore.ErrMisconfigured) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func testStore(t *testing.T, server *Server) {
	withPrefix := func(prefix string) *s3store.Store {
		return open(t, server, func(o *s3store.Options) { o.Prefix = prefix })
	}
	storetest.Run(t, withPrefix("raftmq/one"))
	t.Run("a cluster does not see one whose prefix begins with its own", func(t *testing.T) {
		if names := storetest.Names(t, withPrefix("raftmq/on"), ""); len(names) > 0 {
			t.Errorf("listed %v", names)
		}
	})
	t.Run("a large conditional write does not overwrite", func(t *testing.T) {
		store, data := withPrefix("large"), make([]byte, 17<<20) // minio-go would split more than 16 MiB into parts
		rand.NewChaCha8([32]byte{}).Read(data)
		if err := store.PutIfAbsent(t.Context(), "object", data); err != nil {
			t.Fatal(err)
		}
		if err := store.PutIfAbsent(t.Context(), "object", data[1:]); !errors.Is(err, objectstore.ErrExists) {
			t.Errorf("second write: %v", err)
		}
		if got, err := store.Get(t.Context(), "object", 0, objectstore.ToEnd); err != nil || !bytes.Equal(got, data) {
			t.Errorf("read %d other bytes, %v", len(got), err)
		}
	})
	t.Run("a listing has several pages", func(t *testing.T) {
		if !*long {
			t.Skip("needs -long")
		}
		store := withPrefix("pages")
		var want []string
		var writers errgroup.Group
		writers.SetLimit(8)
		for i := range 1010 {
			name := fmt.Sprintf("intervals/%03d/%d", i/7, i%7)
			want = append(want, name)
			writers.Go(func() error { return store.Put(t.Context(), name, nil) })
		}
		if err := writers.Wait(); err != nil {
			t.Fatal(err)
		}
		if got := storetest.Names(t, store, "intervals/"); strings.Join(got, " ") != strings.Join(want, " ") {
			t.Errorf("listed %d objects, want %d in order", len(got), len(want))
		}
	})
	t.Run("the probe names mistakes", func(t *testing.T) {
		for want, change := range map[string]func(*s3store.Options){
			"access key is unknown": func(o *s3store.Options) { o.Keys.Access = "nobody" },
			"secret key is wrong":   func(o *s3store.Options) { o.Keys.Secret = "not-the-secret-key" },
			"does not exist":        func(o *s3store.Options) { o.Bucket = "missing" },
		} {
			expectMisconfigured(t, open(t, server, change), want)
		}
	})
	t.Run("a missing bucket is not a missing object", func(t *testing.T) {
		store := open(t, server, func(o *s3store.Options) { o.Bucket = "missing" })
		if _, err := store.Get(t.Context(), "object", 0, 1); !errors.Is(err, objectstore.ErrMisconfigured) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("the store works again after an outage", func(t *testing.T) {
		store := withPrefix("outage")
		if err := server.Pause(); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := objectstore.Probe(ctx, store, "probe"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("during the outage: %v", err)
		}
		if err := errors.Join(server.Resume(), objectstore.Probe(t.Context(), store, "probe")); err != nil {
			t.Error(err)
		}
	})
}
