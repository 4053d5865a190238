package main

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
)

const resultsFile = "performance.jsonl"

// The systems, as the results file and the page name them.
const (
	raftmq         = "raftmq"
	baseline       = "baseline"
	rocketMQSync   = "RocketMQ, replicated"
	rocketMQAsync  = "RocketMQ, replicated, async flush"
	rocketMQSingle = "RocketMQ, single" // only as the proxy's broker
	rocketMQProxy  = "RocketMQ, single, with proxy"
)

// The sections say what a sample measured.
const (
	remotingSection    = "remoting"
	sustainedSection   = "sustained"
	grpcE2ESection     = "grpc end to end"
	delaySection       = "delay"
	sendLatencySection = "send latency"
	latencySection     = "end-to-end latency"
	popSection         = "pop"
	ackSection         = "ack"
	mixedSection       = "mixed"
	failureSection     = "failure" // a start or a load failed; the log has the reason
)

const (
	steadyRate        = 1000
	popsInFlight      = 128
	e2eThreads        = 128
	remotingLength    = 3    // times the usual length of a sample, because short ones understate RocketMQ
	failedShareMax    = 0.01 // a higher share of failed requests is marked in tables
	compilingShareMax = 0.1  // a higher share means that a JVM was not warm, and tables leave the sample out
)

var threadCounts = []int{1, 16, 128}

// setting is the first line of the results file.
type setting struct {
	Version   string `json:"version"`
	Baseline  string `json:"baseline,omitempty"`
	Peers     string `json:"peers"`
	Machine   string `json:"machine"`
	Unchecked bool   `json:"unchecked,omitempty"` // the machine may have been busy
	Flags     string `json:"flags"`
}

// sample is any later line.
type sample struct {
	Round      int     `json:"round"`
	System     string  `json:"system"`
	Section    string  `json:"section"`
	Level      int     `json:"level,omitempty"` // threads, messages in flight, or offered messages per second
	Rate       float64 `json:"messages_per_second,omitempty"`
	P99        float64 `json:"p99_ms,omitempty"`
	CPU        float64 `json:"server_cpu_us,omitempty"`          // per message, of all the system's processes
	BusiestCPU float64 `json:"busiest_cpu_us,omitempty"`         // per message, of the process that used most
	DiskWrites float64 `json:"disk_writes_per_second,omitempty"` // operations of the whole disk
	Compiling  float64 `json:"compiling_share,omitempty"`        // of all CPU time, in the compilers of JVMs
	Failed     float64 `json:"failed_share,omitempty"`
	RoundTrip  float64 `json:"round_trip_ms,omitempty"`
	Cores      float64 `json:"server_cores,omitempty"`
	Memory     float64 `json:"server_memory_mib,omitempty"`             // the peak of resident memory without mapped files
	Written    float64 `json:"server_written_mib_per_second,omitempty"` // to the disk
}

type results struct {
	setting
	samples []sample
}

// readResults ignores a last line that was cut short.
func readResults(in io.Reader) (*results, error) {
	var r results
	decoder := json.NewDecoder(in)
	if err := decoder.Decode(&r.setting); err != nil {
		return nil, err
	}
	for {
		var x sample
		if err := decoder.Decode(&x); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return &r, nil
		} else if err != nil {
			return nil, err
		}
		r.samples = append(r.samples, x)
	}
}

// figure selects one value from each round.
type figure struct {
	title   string
	section string
	level   int
	value   func(sample) float64
}

func (r *results) allSamples(system string, f figure) []sample {
	return slices.DeleteFunc(slices.Clone(r.samples), func(x sample) bool { return x.System != system || x.Section != f.section || x.Level != f.level })
}

// warmSamples returns the samples that count. Those of a JVM that was not warm would understate RocketMQ.
func (r *results) warmSamples(system string, f figure) []sample {
	return slices.DeleteFunc(r.allSamples(system, f), func(x sample) bool { return x.Compiling > compilingShareMax })
}

func (r *results) values(system string, f figure) (values []float64) {
	for _, x := range r.warmSamples(system, f) {
		values = append(values, f.value(x))
	}
	return values
}

// ratios divides raftmq's values by those of another system, in the rounds that have both.
func (r *results) ratios(other string, f figure) (ratios []float64) {
	for _, ours := range r.warmSamples(raftmq, f) {
		for _, theirs := range r.warmSamples(other, f) {
			if ours.Round == theirs.Round && f.value(theirs) > 0 {
				ratios = append(ratios, f.value(ours)/f.value(theirs))
			}
		}
	}
	return ratios
}
