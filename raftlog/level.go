package raftlog

import (
	"context"
	"time"
)

// levelMaxWait is how long PermittedLevel waits for a member's answer.
const levelMaxWait = time.Second

// PermittedLevel returns KnownLevel, or less if any member holds the group at a lower level (Options.LevelMax). It asks
// the other members.
func (n *Node) PermittedLevel(ctx context.Context) uint32 {
	level, in := n.KnownLevel(), n.engine.running()
	if in == nil {
		return 0
	}
	holdAt := func(held uint32) {
		if held != 0 {
			level = min(level, held)
		}
	}
	if n.opts.LevelMax != nil {
		holdAt(n.opts.LevelMax())
	}
	for _, id := range n.engine.others() {
		asking, cancel := context.WithTimeout(ctx, levelMaxWait)
		holdAt(in.peer(id).LevelMax(asking))
		cancel()
	}
	return min(level, n.KnownLevel()) // a member may have gone back to an older release meanwhile
}
