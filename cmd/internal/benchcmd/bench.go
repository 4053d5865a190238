package benchcmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/internal/units"
)

// New returns the command "raftmq bench".
func New(env command.Environment) *cobra.Command {
	return command.Group("bench", "Benchmark and verify a raftmq or Apache RocketMQ cluster", `  raftmq bench versus 10.0.0.1:9876 cluster.hcl
  raftmq bench e2e --find-max
  raftmq bench produce --size 100,1KiB --concurrency 1,16,128
  raftmq bench e2e --rate 1000
  raftmq bench failover --dir ./raftmq-dev --out report.html
  raftmq bench compare before.json after.json --fail-if 'p99>+10%'`,
		newBenchProduce(env), newBenchConsume(env), newBenchEndToEnd(env), newBenchFailover(env), newBenchReceive(env), newBenchMixed(env), newBenchSuite(env), newBenchCompare(env),
		newBenchVersus(env), newBenchMerge(env), newBenchClean(env))
}

// benchFlags are the flags of every command that makes runs. A list makes a sweep: a run for each combination.
type benchFlags struct {
	env     command.Environment
	client  command.Client
	cluster string
	dir     string // of a dev cluster; commands that inject faults have their own --dir

	topic, pullGroup                 string
	sizes                            []string
	concurrency, connections, queues []int
	rates                            []string
	messages                         int64
	duration, warmup, timeout        time.Duration
	step                             time.Duration
	payload, endpoint                string
	compressAbove                    string
	compress                         bool
	aliases                          bool
	pullMax, batch, liteTopics       int
	topics, groups, consumers        int
	keys                             bool
	tags, propertyBytes              int
	delay                            time.Duration
	together, ordered                bool
	transaction, filter, filterType  string

	search       bool
	slo, startAt string
	start        time.Time

	output   string
	files    []string
	interval time.Duration
	label    string
	probeDir string
	quiet    bool
}

func (f *benchFlags) add(cmd *cobra.Command, env command.Environment, kind bench.Kind) {
	f.env, f.client.Env = env, env
	flags := cmd.Flags()
	flags.StringVarP(&f.client.Namesrv, "namesrv", "n", "", "NameServer `ADDRESSES`, separated by ; (default: NAMESRV_ADDR, else the context, else 127.0.0.1:9876)")
	f.client.AddFile(cmd)
	f.client.AddUser(cmd)
	if kind != bench.Failover {
		flags.StringVar(&f.dir, "dir", "", "`DIRECTORY` of a dev cluster")
		cmd.MarkFlagDirname("dir")
		flags.StringVar(&f.startAt, "start-at", "", "set up now and start at `TIME`, together with other machines; see raftmq bench merge")
	}
	flags.StringVar(&f.cluster, "cluster", "", "`CLUSTER` in which to create the topic (default: all)")
	flags.StringVarP(&f.topic, "topic", "t", bench.DefaultTopic(kind), "`TOPIC` to use; created if it does not exist")
	flags.IntSliceVarP(&f.concurrency, "concurrency", "w", nil, "number of messages or pulls in flight; with --rate, the upper limit (default 64; with --rate 10000; consume and failover 16)")
	flags.IntSliceVar(&f.connections, "connections", nil, "connections to each broker (default 4)")
	flags.DurationVar(&f.timeout, "timeout", 3*time.Second, "timeout of each request")
	flags.DurationVar(&f.warmup, "warmup", f.warmup, "time under load before the measurement starts")
	flags.DurationVar(&f.duration, "duration", 0, "length of the measurement (default 10s; failover 30s; consume: until the existing messages are read)")
	flags.DurationVar(&f.step, "step", 0, "resolution of the time series in reports (default 1s; failover 100ms)")
	flags.Int64VarP(&f.messages, "messages", "q", 0, "stop after `N` messages")
	if kind == bench.Consume {
		flags.StringSliceVar(&f.rates, "rate", nil, "maximum messages per second to read (default: unlimited)")
	} else {
		flags.StringSliceVarP(&f.sizes, "size", "s", []string{"1KiB"}, "message body size, such as 100 or 1KiB")
		flags.IntSliceVar(&f.queues, "queues", nil, "queues to use per broker group, added to the topic if it has fewer; -1 uses all (default 8, or all queues of an existing topic)")
		flags.StringSliceVar(&f.rates, "rate", nil, "send at this fixed rate in messages per second, measuring latency from the intended send time (default: closed loop)")
		flags.StringVar(&f.payload, "payload", "random", "message body content: random, zero or file:`PATH`")
	}
	if kind != bench.Consume && kind != bench.Receive && kind != bench.Mixed {
		flags.BoolVarP(&f.compress, "compress", "c", false, "compress bodies of at least --compress-above with zlib")
		flags.StringVar(&f.compressAbove, "compress-above", "4KiB", "minimum body `SIZE` for --compress")
		flags.BoolVarP(&f.keys, "keys", "k", false, "give each message a key")
		flags.IntVarP(&f.tags, "tags", "l", 0, "give each message one of `N` tags")
		flags.IntVarP(&f.propertyBytes, "property-size", "p", 0, "give each message a property of `N` bytes")
	}
	if kind == bench.Produce || kind == bench.EndToEnd {
		flags.DurationVar(&f.delay, "delay", 0, "schedule each message for delivery this long after it is sent")
		flags.BoolVar(&f.together, "together", false, "schedule all messages for the same time, --delay after the start")
	}
	switch kind {
	case bench.Produce:
		flags.StringVar(&f.transaction, "transaction", "", "send each message in a transaction with the outcome `END`: commit, rollback or open")
		command.CompleteFlag(cmd, "transaction", bench.TransactionCommit, bench.TransactionRollback, bench.TransactionOpen)
	case bench.EndToEnd:
		flags.StringVar(&f.transaction, "transaction", "", "send each message in a transaction with the outcome `END`: commit")
	case bench.Consume:
		flags.StringVar(&f.filter, "filter", "", "read only messages that match `EXPRESSION`, such as \"TAGS = 'tag1'\"")
		flags.StringVar(&f.filterType, "filter-type", "sql92", "type of --filter: sql92, or tag for expressions such as 'tag1 || tag2'")
		command.CompleteFlag(cmd, "filter-type", "sql92", "tag")
		flags.BoolVar(&f.ordered, "ordered", false, "lock each queue for --consumer-group and store its offsets, as an orderly consumer does")
	}
	if kind == bench.Produce || kind == bench.EndToEnd {
		flags.BoolVar(&f.aliases, "aliases", false, "also send through follower aliases, as stock 4.x producers do")
	}
	switch kind {
	case bench.Produce:
		flags.IntVar(&f.batch, "batch", 1, "messages per send")
		flags.IntVar(&f.liteTopics, "lite-topics", 0, "spread the messages over `N` lite topics; --topic must exist and be of type LITE")
	case bench.Receive:
		flags.StringVarP(&f.pullGroup, "consumer-group", "g", "", "consumer `GROUP` that receives the messages; created if it does not exist (default raftmq-bench)")
		flags.StringVar(&f.endpoint, "endpoint", "127.0.0.1:8081", "`ADDRESS` of the gRPC endpoint; without this flag, a raftmq cluster is asked for its own")
	case bench.Mixed:
		f.addMixed(cmd)
	default:
		flags.IntVar(&f.pullMax, "batch", 32, "messages per pull")
		flags.StringVarP(&f.pullGroup, "consumer-group", "g", "", "consumer `GROUP` named in pull requests; the benchmark does not join it (default raftmq-bench)")
	}
	f.addOutput(cmd)
}

// addFormats adds the flags that say where a report goes.
func (f *benchFlags) addFormats(cmd *cobra.Command, formats ...string) {
	flags := cmd.Flags()
	flags.StringVarP(&f.output, "output", "o", "table", "output `FORMAT`: "+strings.Join(formats, ", "))
	command.CompleteFlag(cmd, "output", formats...)
	flags.StringArrayVar(&f.files, "out", nil, "also write the report to `FILE`, in the format of its extension: .json, .html, .csv or .txt; may be repeated")
}

// addOutput adds the flags of what is printed and written.
func (f *benchFlags) addOutput(cmd *cobra.Command) {
	f.addFormats(cmd, "table", "json", "csv", "rocketmq", "html")
	flags := cmd.Flags()
	flags.DurationVar(&f.interval, "interval", 5*time.Second, "interval between progress lines when the output is not a terminal; 0 disables them")
	flags.BoolVar(&f.quiet, "no-progress", false, "do not show progress")
	flags.StringVar(&f.label, "label", "", "`TEXT` that describes the run in the report")
	flags.StringVar(&f.probeDir, "probe-dir", "", "`DIRECTORY` on the brokers' disk, if they run on this machine; its fsync latency is added to the report")
	cmd.MarkFlagDirname("probe-dir")
	cmd.PreRunE = f.prepare
}

// prepare refuses outputs that cannot be written, before anything runs. A number of messages means all of them: without a warm-up, however
// long they take, unless the flags say otherwise.
func (f *benchFlags) prepare(cmd *cobra.Command, _ []string) error {
	if f.dir != "" {
		d, err := dev.Open(f.dir)
		if err != nil {
			return err
		}
		f.useDev(f.dir, d.Namesrv())
	}
	if f.messages > 0 && !cmd.Flags().Changed("warmup") {
		f.warmup = 0
	}
	if sends := cmd.Flags().Lookup("size") != nil; sends && f.messages > 0 && !cmd.Flags().Changed("duration") {
		f.duration = 24 * time.Hour
	}
	if f.output == "rocketmq" && f.step == 0 && f.interval < time.Second {
		f.step = f.interval // lines come no more often than steps
	}
	return f.check()
}

// check refuses outputs that cannot be written, before anything runs.
func (f *benchFlags) check() error {
	if !slices.Contains([]string{"table", "json", "csv", "rocketmq", "html"}, f.output) {
		return command.Usagef("--output %s: use table, json, csv, rocketmq or html", f.output)
	}
	for _, file := range f.files {
		if benchFormat(file) == "" {
			return command.Usagef("--out %s: the extension must be .json, .html, .csv or .txt", file)
		}
	}
	return nil
}

// settings are the runs that the flags ask for: one for each combination of their lists.
func (f *benchFlags) settings(kind bench.Kind) ([]bench.Settings, error) {
	if err := f.prepareStart(kind); err != nil {
		return nil, err
	}
	sizes, err := parseEach("--size", f.sizes, parseSize)
	if err != nil {
		return nil, err
	}
	rates, err := parseEach("--rate", f.rates, func(s string) (float64, error) { return strconv.ParseFloat(s, 64) })
	if err != nil {
		return nil, err
	}
	above, err := 0, error(nil)
	if f.compress {
		if above, err = parseSize(f.compressAbove); err != nil {
			return nil, command.Usagef("--compress-above %s: %w", f.compressAbove, err)
		}
	}
	queues := f.queues
	if kind == bench.Consume {
		queues = []int{-1}
	}
	base := bench.Settings{Kind: kind, Topic: f.topic, Group: f.pullGroup, Messages: f.messages, Warmup: bench.Duration{Duration: f.warmup}, Duration: bench.Duration{Duration: f.duration},
		Step: bench.Duration{Duration: f.step}, Timeout: bench.Duration{Duration: f.timeout}, Payload: f.payload, CompressAbove: above, PullMax: f.pullMax, Batch: f.batch, Endpoint: f.endpoint,
		Topics: f.topics, ConsumerGroups: f.groups, Consumers: f.consumers,
		Aliases: f.aliases, LiteTopics: f.liteTopics, Keys: f.keys, Tags: f.tags, PropertyBytes: f.propertyBytes,
		Delay: bench.Duration{Duration: f.delay}, Together: f.together, Transaction: f.transaction, Filter: f.filter, FilterType: strings.ToLower(f.filterType), Ordered: f.ordered}
	sweep := bench.Sweep{Sizes: sizes, Concurrency: f.concurrency, Connections: f.connections, Queues: queues, Rates: rates}
	all := sweep.Runs(base)
	if f.startAt != "" && (len(all) > 1 || f.search) {
		return nil, command.Usagef("--start-at starts one run, and cannot be combined with lists of values or --find-max")
	}
	for i := range all {
		if err := all[i].Validate(); err != nil {
			return nil, command.Usagef("%w", err)
		}
	}
	return all, nil
}

func parseEach[T any](flag string, texts []string, parse func(string) (T, error)) ([]T, error) {
	var out []T
	for _, s := range texts {
		v, err := parse(strings.TrimSpace(s))
		if err != nil {
			return nil, command.Usagef("%s %s: use numbers, separated by commas", flag, s)
		}
		out = append(out, v)
	}
	return out, nil
}

// parseSize reads a size with or without a unit.
func parseSize(s string) (int, error) {
	if n, err := strconv.Atoi(s); err == nil {
		return n, nil
	}
	b, err := units.ParseSize(s)
	if err != nil {
		return 0, fmt.Errorf("%q is not a size; use a value such as 100 or 1KiB: %w", s, err)
	}
	return int(b), nil
}

func targetOf(flags *command.Client, cluster string) (bench.Target, error) {
	addresses, _ := flags.NameServers()
	login, err := flags.Login()
	if err != nil {
		return bench.Target{}, err
	}
	dial, err := flags.Dialer()
	return bench.Target{NameServers: []string{addresses}, Cluster: cluster, Dial: dial, AccessKey: login.AccessKey, SecretKey: login.SecretKey}, err
}
