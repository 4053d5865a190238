package console

import (
	"flag"
	"os"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

// parallel replaces the default of -parallel, the number of cores: the tests mostly wait for pages to refresh.
const parallel = "4"

// work is the temporary directory of the run.
var work string

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", parallel); err != nil { // m.Run parses the command line, which overrides this
		panic(err)
	}
	var err error
	if work, err = os.MkdirTemp("", "console"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(work)
	defer harness.Clean()
	defer func() { closeBrowser() }()
	m.Run()
}
