package main

import (
	"errors"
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
	withProxy, isSustained                     bool
}

func (o *options) resultsFile() string {
	if o.isSustained {
		return filepath.Join(o.docs, "performance-sustained.jsonl")
	}
	return filepath.Join(o.docs, "performance.jsonl")
}

func main() {
	var o options
	flag.StringVar(&o.tools, "tools", "", "`directory` that scripts/measure/performance.sh has prepared")
	flag.StringVar(&o.raftmq, "raftmq", "", "`program` to measure")
	flag.StringVar(&o.baseline, "baseline", "", "another raftmq `program`; the comparison is printed, and stays out of the page")
	flag.BoolVar(&o.withProxy, "proxy", false, "also measure RocketMQ's gRPC proxy, which needs a long warm-up; the comparison is printed, and stays out of the page")
	flag.BoolVar(&o.isSustained, "sustained", false, "instead of the usual plan, measure a stock producer and consumer on raftmq, and write only their table")
	flag.StringVar(&o.peers, "peers", "", "`versions` of the peers, for the page")
	flag.StringVar(&o.docs, "docs", "docs", "`directory` of performance.md; a run replaces its tables, its chart and performance.jsonl")
	flag.StringVar(&o.only, "only", "", "measure only the systems whose names match this `regexp`")
	flag.IntVar(&o.rounds, "rounds", 5, "rounds of each of the first two parts of the plan")
	flag.IntVar(&o.mixedRounds, "mixed-rounds", 3, "rounds of the mixed workload, which is the last part")
	flag.IntVar(&o.mixedRate, "mixed-rate", 2000, "messages a second in the mixed workload; lower it if they fill the processors")
	flag.DurationVar(&o.mixedEach, "mixed-each", time.Minute, "length of a sample of the mixed workload")
	flag.DurationVar(&o.each, "each", 3*time.Second, "usual length of a sample in the first part; the second part takes two thirds of it")
	flag.DurationVar(&o.warmUp, "warm-up", 90*time.Second, "load on RocketMQ before its first sample; a replicated one gets a third more. With -sustained, also on the stock clients")
	flag.DurationVar(&o.warmUpMax, "warm-up-max", 10*time.Minute, "further load on RocketMQ, which ends when its rate is steady")
	flag.DurationVar(&o.limit, "limit", 90*time.Minute, "stop after this time, and keep the samples so far")
	renderOnly := flag.Bool("render", false, "only write the page from performance.jsonl")
	flag.Parse()
	validRounds := o.rounds >= 0 && o.mixedRounds >= 0
	validTimes := o.each > 0 && o.mixedEach > 0 && o.warmUp > 0
	if flag.NArg() > 0 || !validRounds || !validTimes {
		flag.Usage()
		os.Exit(2)
	}
	log.SetFlags(log.Ltime)

	var err error
	if !*renderOnly {
		err = measure(&o)
	}
	if err = errors.Join(err, render(&o, os.Stdout)); err != nil {
		log.Fatal(err)
	}
}
