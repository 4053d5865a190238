package main

import (
	"flag"
	"log"
	"net/netip"
)

func main() {
	var c cluster
	node := flag.Int("node", 0, "the number of this node: 0, 1 or 2")
	aliases := flag.Bool("aliases", false, "list follower aliases in routes, and forward their sends")
	flag.DurationVar(&c.delay, "delay", 0, "how long a leader waits for more sends before it closes a batch")
	flag.BoolVar(&c.raft, "raft", false, "replicate through hashicorp/raft")
	flag.TextVar(&c.externalLeader, "leader", netip.AddrPort{}, "the address of a real broker: store nothing, and only relay the sends of aliases to it")
	flag.IntVar(&c.groups, "groups", 1, "the number of broker groups")
	flag.IntVar(&c.port, "port", 25000, "the first port on 127.0.0.1")
	flag.StringVar(&c.dir, "dir", ".", "the directory for the logs")
	flag.Parse()
	if c.raft && c.groups != 1 {
		log.Fatal("-raft cannot be combined with -groups")
	}
	if c.externalLeader.IsValid() && (c.raft || c.groups != 1 || c.delay != 0) {
		log.Fatal("-leader cannot be combined with -raft, -groups or -delay")
	}
	if *aliases {
		c.aliases = nodes - 1
	}
	c.run(*node)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
