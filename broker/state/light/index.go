package light

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"
	"sort"
)

// leafIDsMax is the size at which a leaf of the index is split.
const leafIDsMax = 128

// names has the name of each id, and finds ids by name. Only the slots are stored; the rest is derived from them.
type names struct {
	slots
	leaves   []leaf   // in the order of names; none is empty
	used     []uint64 // a bit for each id
	freeFrom int      // no earlier word of used has a free id
	count    int
	// byHash spares find the search of the leaves, which misses the processor's cache at each step. Of names with equal
	// hashes it has at most one.
	byHash map[uint32]uint32
	seed   maphash.Seed // no state depends on it
}

func newNames() names { return names{byHash: map[uint32]uint32{}, seed: maphash.MakeSeed()} }

func (n *names) hash(name []byte) uint32 { return uint32(maphash.Bytes(n.seed, name)) }

type leaf struct {
	low []byte // above the names of earlier leaves, and not above its own. That of the first leaf is not used
	ids []uint32
}

// seek returns the place of the first name that is not below name. at may be the end of the leaf.
func (n *names) seek(name []byte) (leaf, at int, found bool) {
	if len(n.leaves) == 0 {
		return 0, 0, false
	}
	leaf = sort.Search(len(n.leaves)-1, func(i int) bool { return bytes.Compare(n.leaves[i+1].low, name) > 0 })
	at, found = slices.BinarySearchFunc(n.leaves[leaf].ids, name, func(id uint32, name []byte) int { return bytes.Compare(n.get(id), name) })
	return leaf, at, found
}

func (n *names) find(name []byte) (id uint32, ok bool) {
	if id, ok = n.byHash[n.hash(name)]; ok && bytes.Equal(n.get(id), name) {
		return id, true
	}
	leaf, at, ok := n.seek(name)
	if !ok {
		return 0, false
	}
	return n.leaves[leaf].ids[at], true
}

// ascend visits the ids in the order of their names, from the first that is not below name, until visit returns false.
func (n *names) ascend(name []byte, visit func(id uint32) bool) {
	leaf, at, _ := n.seek(name)
	for ; leaf < len(n.leaves); leaf, at = leaf+1, 0 {
		for _, id := range n.leaves[leaf].ids[at:] {
			if !visit(id) {
				return
			}
		}
	}
}

// add gives a new name the lowest free id, a choice that does not depend on history (invariant 1).
func (n *names) add(name []byte) uint32 {
	for n.freeFrom < len(n.used) && ^n.used[n.freeFrom] == 0 {
		n.freeFrom++
	}
	id := uint32(n.freeFrom) * 64
	if n.freeFrom < len(n.used) {
		id += uint32(bits.TrailingZeros64(^n.used[n.freeFrom]))
	}
	i, at, _ := n.seek(name)
	n.set(id, name)
	if id%blockSlots == blockSlots-1 {
		b := n.block(id / blockSlots)
		b.data = bytes.Clone(b.data) // the block is full and needs no room to grow
	}
	n.markUsed(id)
	if len(n.leaves) == 0 {
		n.leaves = []leaf{{}}
	}
	ids := slices.Insert(n.leaves[i].ids, at, id)
	n.leaves[i].ids = ids
	if len(ids) >= leafIDsMax {
		n.leaves[i].ids = ids[:len(ids)/2]
		n.leaves = slices.Insert(n.leaves, i+1, n.newLeaf(ids[len(ids)/2:]))
	}
	return id
}

func (n *names) newLeaf(ids []uint32) leaf {
	return leaf{low: bytes.Clone(n.get(ids[0])), ids: slices.Clone(ids)}
}

func (n *names) markUsed(id uint32) {
	for int(id/64) >= len(n.used) {
		n.used = append(n.used, 0)
	}
	n.used[id/64] |= 1 << (id % 64)
	n.byHash[n.hash(n.get(id))] = id
	n.count++
}

func (n *names) remove(id uint32) {
	i, at, _ := n.seek(n.get(id))
	if n.leaves[i].ids = slices.Delete(n.leaves[i].ids, at, at+1); len(n.leaves[i].ids) == 0 {
		n.leaves = slices.Delete(n.leaves, i, i+1)
	}
	delete(n.byHash, n.hash(n.get(id)))
	n.set(id, nil)
	n.used[id/64] &^= 1 << (id % 64)
	n.freeFrom = min(n.freeFrom, int(id/64))
	n.count--
}

// reindex derives the rest from the restored slots.
func (n *names) reindex() {
	var all []sortKey
	for id := range n.end() {
		if len(n.get(id)) > 0 {
			all = append(all, sortKey{id: id})
			n.markUsed(id)
		}
	}
	n.sort(all, 0)
	var ids []uint32
	for some := range slices.Chunk(all, leafIDsMax/2) {
		ids = ids[:0]
		for _, k := range some {
			ids = append(ids, k.id)
		}
		n.leaves = append(n.leaves, n.newLeaf(ids))
	}
}

type sortKey struct {
	part uint64 // the next 7 bytes of the name, and then how many it has left, at most 8
	id   uint32
}

// sort orders ids whose names have the same first bytes. It compares copied parts of the names, so it visits each name
// a few times instead of once for each comparison.
func (n *names) sort(all []sortKey, same int) {
	for i := range all {
		var part [8]byte
		left := copy(part[:], n.get(all[i].id)[same:])
		part[7] = byte(left)
		all[i].part = binary.BigEndian.Uint64(part[:])
	}
	slices.SortFunc(all, func(a, b sortKey) int { return cmp.Compare(a.part, b.part) })
	for len(all) > 0 {
		equal := 1
		for equal < len(all) && all[equal].part == all[0].part {
			equal++
		}
		if equal > 1 && byte(all[0].part) == 8 {
			n.sort(all[:equal], same+7)
		}
		all = all[equal:]
	}
}
