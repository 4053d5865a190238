package main

import (
	"flag"
	"log"
	"os"
	"path/filepath"
	"time"
)

type options struct {
	tools, raftmq, baseline, peers, docs, only string
	rounds, mixedRounds, mixedRate             int
	each, mixedEach, warmUp, warmUpMax, limit  time.Duration
	withProxy, allowBusy                       bool
}

func main() {
	var o options
	flag.StringVar(&o.tools, "tools", "", "`directory` that scripts/measure/performance.sh has prepared")
	flag.StringVar(&o.raftmq, "raftmq", "", "`program` to measure")
	flag.StringVar(&o.baseline, "baseline", "", "another raftmq `program`; the comparison is printed, and stays out of the page")
	flag.BoolVar(&o.withProxy, "proxy", false, "also measure RocketMQ's gRPC proxy, which needs a long warm-up; the comparison is printed, and stays out of the page")
	flag.BoolVar(&o.allowBusy, "allow-busy", false, "run on a busy machine too, to try the command; the figures are only printed")
	flag.StringVar(&o.peers, "peers", "", "`versions` of the peers, for the page")
	flag.StringVar(&o.docs, "docs", "docs", "`directory` of performance.md; a run replaces its tables, performance.jsonl, and the figures of the READMEs above it")
	flag.StringVar(&o.only, "only", "", "measure only the systems whose names match this `regexp`")
	flag.IntVar(&o.rounds, "rounds", 3, "rounds of each of the first two parts of the plan")
	flag.IntVar(&o.mixedRounds, "mixed-rounds", 3, "rounds of the mixed workload, which is the last part")
	flag.IntVar(&o.mixedRate, "mixed-rate", 500, "messages a second in the mixed workload; lower it if they fill the processors")
	flag.DurationVar(&o.mixedEach, "mixed-each", 15*time.Second, "length of a sample of the mixed workload")
	flag.DurationVar(&o.each, "each", 2*time.Second, "unit of the length of samples; those of the Java producer in the first part take three")
	flag.DurationVar(&o.warmUp, "warm-up", 2*time.Minute, "load on each RocketMQ, or else on the Java client, before its first sample")
	flag.DurationVar(&o.warmUpMax, "warm-up-max", time.Minute, "further load after -warm-up, which ends when the rate is steady")
	flag.DurationVar(&o.limit, "limit", 90*time.Minute, "stop after this time, and keep the samples so far")
	renderOnly := flag.Bool("render", false, "only write the tables from performance.jsonl")
	flag.Parse()
	validRounds := o.rounds >= 0 && o.mixedRounds >= 0
	validTimes := o.each > 0 && o.mixedEach > 0 && o.warmUp > 0
	if flag.NArg() > 0 || !validRounds || !validTimes {
		flag.Usage()
		os.Exit(2)
	}
	log.SetFlags(log.Ltime)

	var err error
	if *renderOnly {
		err = render(filepath.Join(o.docs, resultsFile), o.docs, os.Stdout)
	} else {
		err = measure(&o)
	}
	if err != nil {
		log.Fatal(err)
	}
}
