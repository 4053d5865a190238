package light

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
)

// pageBytesMax is the size above which a page with several entries is split. Neighbours that together fill half of it
// are merged.
const pageBytesMax = 2048

// pages is an ordered map of byte strings. Each page is one record, whose key is the page's first key.
type pages struct {
	all     []*page // in order; none is empty
	changed []*page // since the last flush, including removed ones
	bytes   int64
}

type page struct {
	data    []byte // for each entry its key and its value, as texts
	stored  string // the key of its record at the last flush, if it had one
	changed bool
}

// entryAt decodes the entry that begins at a position of a page, and returns where the next one begins.
func (p *page) entryAt(at int) (key, value []byte, next int) {
	key, at = p.textAt(at)
	value, next = p.textAt(at)
	return key, value, next
}

// textAt is reader.text without its checks, which restore has made.
func (p *page) textAt(at int) (text []byte, next int) {
	length, size := uint64(p.data[at]), 1
	if length > 127 {
		length, size = binary.Uvarint(p.data[at:])
	}
	next = at + size + int(length)
	return p.data[at+size : next : next], next
}

func (p *page) firstKey() []byte {
	key, _ := p.textAt(0)
	return key
}

// seek returns the page in which key belongs, and the position of the first entry there that is not below key. There
// must be a page.
func (s *pages) seek(key []byte) (i, at int) {
	i = sort.Search(len(s.all)-1, func(i int) bool { return bytes.Compare(s.all[i+1].firstKey(), key) > 0 })
	for p := s.all[i]; at < len(p.data); {
		k, _, next := p.entryAt(at)
		if bytes.Compare(k, key) >= 0 {
			break
		}
		at = next
	}
	return i, at
}

// ascend visits the entries from the first that is not below key, until visit returns false. The slices are valid until
// the next change.
func (s *pages) ascend(key []byte, visit func(key, value []byte) bool) {
	if len(s.all) == 0 {
		return
	}
	for i, at := s.seek(key); i < len(s.all); i, at = i+1, 0 {
		for p := s.all[i]; at < len(p.data); {
			k, v, next := p.entryAt(at)
			if !visit(k, v) {
				return
			}
			at = next
		}
	}
}

func (s *pages) get(key []byte) (value []byte, ok bool) {
	s.ascend(key, func(k, v []byte) bool {
		if ok = bytes.Equal(k, key); ok {
			value = v
		}
		return false
	})
	return value, ok
}

func (s *pages) set(key, value []byte) {
	if len(s.all) == 0 {
		s.all = []*page{{}}
	}
	i, at := s.seek(key)
	end := at
	if at < len(s.all[i].data) {
		if k, _, next := s.all[i].entryAt(at); bytes.Equal(k, key) {
			end = next
		}
	}
	var buffer [256]byte
	s.replace(s.all[i], at, end, appendText(appendText(buffer[:0], key), value))
	s.split(i)
}

func (s *pages) replace(p *page, from, to int, with []byte) {
	p.data = splice(p.data, from, to, with)
	s.bytes += int64(len(with) - (to - from))
	if !p.changed {
		p.changed, s.changed = true, append(s.changed, p)
	}
}

// split halves page i until its parts are small enough or have one entry.
func (s *pages) split(i int) {
	p := s.all[i]
	if len(p.data) <= pageBytesMax {
		return
	}
	_, _, middle := p.entryAt(0)
	for middle < len(p.data)/2 {
		_, _, next := p.entryAt(middle)
		if next == len(p.data) {
			break
		}
		middle = next
	}
	if middle == len(p.data) {
		return
	}
	upper := &page{}
	s.replace(upper, 0, 0, p.data[middle:])
	s.replace(p, middle, len(p.data), nil)
	p.data = bytes.Clone(p.data)
	s.all = slices.Insert(s.all, i+1, upper)
	s.split(i + 1)
	s.split(i)
}

// removeRange removes the keys in [from, to).
func (s *pages) removeRange(from, to []byte) {
	if len(s.all) == 0 || bytes.Compare(from, to) >= 0 {
		return
	}
	first, start := s.seek(from)
	last, end := s.seek(to)
	if first == last && start == end {
		return
	}
	for i := first; i <= last; i, start = i+1, 0 {
		stop := len(s.all[i].data)
		if i == last {
			stop = end
		}
		if start < stop {
			s.replace(s.all[i], start, stop, nil)
		}
	}
	s.merge(max(first-1, 0), min(last+2, len(s.all)))
}

// removeSuffix removes the entries whose key has the given suffix after its first skip bytes, and reports each.
func (s *pages) removeSuffix(skip int, suffix []byte, removed func(key []byte, size int)) {
	var kept []byte
	before := s.bytes
	for _, p := range s.all {
		if !bytes.Contains(p.data, suffix) {
			continue
		}
		kept = kept[:0]
		for at := 0; at < len(p.data); {
			key, _, next := p.entryAt(at)
			if !bytes.Equal(key[skip:], suffix) {
				kept = append(kept, p.data[at:next]...)
			} else {
				removed(key, next-at)
			}
			at = next
		}
		if len(kept) < len(p.data) {
			s.replace(p, 0, len(p.data), kept)
		}
	}
	if s.bytes < before {
		s.merge(0, len(s.all))
	}
}

// merge removes the empty pages in [from, to) and joins small neighbours.
func (s *pages) merge(from, to int) {
	end := from
	for _, p := range s.all[from:to] {
		if end > from && len(p.data) > 0 {
			if left := s.all[end-1]; len(left.data)+len(p.data) <= pageBytesMax/2 {
				s.replace(left, len(left.data), len(left.data), p.data)
				s.replace(p, 0, len(p.data), nil)
			}
		}
		if len(p.data) > 0 {
			s.all[end] = p
			end++
		}
	}
	s.all = slices.Delete(s.all, end, to)
}

func (p *page) recordKey(part byte) string { return string(part) + string(p.firstKey()) }

func (s *pages) records(part byte, add func(key string, value []byte)) {
	for _, p := range s.all {
		add(p.recordKey(part), bytes.Clone(p.data))
	}
}

// flush removes all old records before it puts the new ones, because a key may have passed from one page to another.
func (s *pages) flush(part byte, put func(key string, value []byte)) {
	for _, p := range s.changed {
		if p.stored != "" {
			put(p.stored, nil)
		}
	}
	for _, p := range s.changed {
		p.changed = false
		if len(p.data) > 0 {
			p.stored = p.recordKey(part)
			put(p.stored, bytes.Clone(p.data))
		}
	}
	s.changed = nil
}

// restore takes the records in the order of their keys.
func (s *pages) restore(part byte, key, record []byte, valid func(key, value []byte) bool) bool {
	var last []byte
	if n := len(s.all); n > 0 {
		for at := 0; at < len(s.all[n-1].data); {
			last, _, at = s.all[n-1].entryAt(at)
		}
	}
	r := reader{src: record}
	for len(r.src) > 0 {
		k, v := r.text(), r.text()
		r.require(bytes.Compare(k, last) > 0 && valid(k, v))
		last = k
	}
	p := &page{data: bytes.Clone(record)}
	if !r.done() || len(record) == 0 || !bytes.Equal(p.firstKey(), key) {
		return false
	}
	p.stored = p.recordKey(part)
	s.all, s.bytes = append(s.all, p), s.bytes+int64(len(record))
	return true
}
