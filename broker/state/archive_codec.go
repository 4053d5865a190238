package state

import (
	"encoding/binary"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

// The encodings of the archive's records are specified in docs/format/state.md.

func appendTier(dst []byte, t Tier) []byte {
	dst = binary.BigEndian.AppendUint32(appendString(dst, string(t.Name)), t.Owner)
	return appendBool(appendString(dst, t.Lineage), t.ReadOnly)
}

func (r *reader) tier() Tier {
	return Tier{Name: tier.Archive(r.name()), Owner: r.uint32(), Lineage: r.string(), ReadOnly: r.bool()}
}

func appendInt64s(dst []byte, values ...int64) []byte {
	for _, v := range values {
		dst = binary.BigEndian.AppendUint64(dst, uint64(v))
	}
	return dst
}

func (a *Archive) value() []byte {
	return appendInt64s(appendTier(nil, a.Tier), int64(a.Created), a.OwnedSince, int64(a.Boundary), int64(a.End))
}

func appendArchivedInterval(dst []byte, iv *ArchivedInterval) []byte {
	dst = binary.BigEndian.AppendUint32(dst, iv.Upload.Owner)
	dst = appendInt64s(dst, int64(iv.Upload.Term), int64(iv.Upload.Boundary), int64(iv.After), int64(iv.Start), int64(iv.End), iv.FirstStoreTime, iv.LastStoreTime,
		iv.GroupTime, iv.IndexBytes)
	dst = append(dst, iv.IndexRoot[:]...)
	dst = append(dst, uint8(len(iv.Retentions)))
	for _, d := range iv.Retentions {
		dst = appendInt64s(dst, d.Milliseconds())
	}
	dst = append(dst, uint8(len(iv.Classes)))
	for _, c := range iv.Classes {
		dst = appendClass(dst, c)
	}
	dst = append(dst, uint8(len(iv.Dropped)))
	for _, d := range iv.Dropped {
		dst = appendInt64s(appendClass(dst, d.Class), d.GroupTime)
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(iv.Skipped)))
	for _, o := range iv.Skipped {
		dst = appendDataObject(dst, o)
	}
	if iv.Damaged { // otherwise the record is that of the levels before LevelSafeguards
		dst = appendBool(dst, true)
	}
	return dst
}

func (r *reader) archivedInterval() *ArchivedInterval {
	iv := &ArchivedInterval{}
	iv.Upload = tier.Upload{Owner: r.uint32(), Term: r.uint64(), Boundary: offset.Index(r.uint64())}
	iv.After = offset.Index(r.uint64())
	iv.Start = offset.Physical(r.int64())
	iv.End = offset.Physical(r.int64())
	iv.FirstStoreTime = r.int64()
	iv.LastStoreTime = r.int64()
	iv.GroupTime = r.int64()
	iv.IndexBytes = r.int64()
	copy(iv.IndexRoot[:], r.bytes(len(iv.IndexRoot)))
	for n := r.uint8(); n > 0; n-- {
		iv.Retentions = append(iv.Retentions, time.Duration(r.int64())*time.Millisecond)
	}
	for n := r.uint8(); n > 0; n-- {
		iv.Classes = append(iv.Classes, r.class())
	}
	for n := r.uint8(); n > 0; n-- {
		iv.Dropped = append(iv.Dropped, DroppedClass{r.class(), r.int64()})
	}
	for n := r.uint32(); n > 0 && !r.bad; n-- {
		iv.Skipped = append(iv.Skipped, r.dataObject())
	}
	if iv.Damaged = len(r.src) == 1 && r.src[0] == 1; iv.Damaged {
		r.bool()
	}
	return iv
}

func appendClass(dst []byte, c tier.Class) []byte {
	return appendInt64s(binary.BigEndian.AppendUint32(append(dst, c.ID), c.Objects), c.Bytes)
}

func (r *reader) class() tier.Class {
	return tier.Class{ID: r.uint8(), Objects: r.uint32(), Bytes: r.int64()}
}

func appendDataObject(dst []byte, o tier.DataObject) []byte {
	return binary.BigEndian.AppendUint32(append(dst, o.Class), o.Number)
}

func (r *reader) dataObject() tier.DataObject {
	return tier.DataObject{Class: r.uint8(), Number: r.uint32()}
}
