//go:build linux

package cluster

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"
)

var (
	histories   = flag.Int("histories", 1, "how many histories of random faults to run")
	seed        = flag.Uint64("seed", 1, "seed of the first one; the next ones count on")
	length      = flag.Duration("length", 12*time.Second, "how long the fault schedule of each lasts")
	runScripted = flag.Bool("scripted", false, "run the scripted cases: one fault each, with a record second by second")
	rots        = flag.Int("rot", 0, "how many cases of rot on one member to run")
	events      = flag.Int("events", 0, "how many events of each kind to measure the availability over")
	rows        = flag.String("rows", "", "file to which a line for each of them is appended")
	onlyRots    = flag.String("only", "", "regular expression of the cases of rot to run")
	tables      = flag.String("tables", "", "directory for the records of the scripted cases")
	schedule    = flag.String("schedule", "", "schedule.json of a history to run again")
	rate        = flag.Int("rate", fullRate, "messages a second in histories and scripted cases, and twice as many in cases of rot")
	java        = flag.String("java", "", "version of the stock Java client with which to fill the disks, such as 5.5.1")
	latency     = flag.Bool("latency", false, "also enforce the latency and throughput limits of histories and scripted cases; needs an idle machine")

	runIntegrations = flag.Bool("integrations", false, "run the frameworks and old clients of docs/clients.md; needs a JDK of 17 or newer, and Maven")
)

// fullRate is the number of messages a second of a load with default options.
const fullRate = 400

// paced scales the load to -rate. Fewer messages are larger, so that segments and snapshots are written as often as at the full rate.
func paced(o LoadOptions) LoadOptions {
	o.ensureDefaults()
	o.Interval = o.Interval * fullRate / time.Duration(*rate)
	o.Size = o.Size * fullRate / *rate
	return o
}

func TestMain(m *testing.M) {
	flag.Parse()
	if *rate < 1 || *rate > 100*fullRate {
		fmt.Fprintf(os.Stderr, "-rate must be between 1 and %d\n", 100*fullRate)
		os.Exit(2)
	}
	if *java != "" && os.Getenv(insideVariable) == "" { // inside the namespaces, Maven has no network
		if out, err := exec.Command(compatJava, *java, "build").CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "build the Java client: %v\n%s", err, out)
			os.Exit(1)
		}
	}
	if *runIntegrations && os.Getenv(insideVariable) == "" {
		if err := buildIntegrations(); err != nil {
			fmt.Fprintln(os.Stderr, "build the applications:", err)
			os.Exit(1)
		}
	}
	os.Exit(Main(m))
}
