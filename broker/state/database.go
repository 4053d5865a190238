package state

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/boltcheck"
	"github.com/raftmq/raftmq/internal/vfs"
)

// database is state.db: the state at the last checkpoint, a bucket for each table. A transaction is a checkpoint.
type database struct {
	db  *bolt.DB
	sum uint32 // the sum of the records' checksums; see checkSum
}

const (
	databaseName    = "state.db"
	damagedSuffix   = ".damaged"
	databaseTimeout = time.Second // another process holds the file
	databaseGrowth  = 16 << 20    // bbolt's AllocSize: from here on its file only grows
)

// errDatabase: state.db is not what it was written as. It is derived and made again (R-D8).
var errDatabase = errors.New("state.db damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func bucketName(table uint8) []byte { return []byte{table} }

// openDatabase opens or creates state.db in dir, a real directory. bbolt panics on some damage, and a file that is too short faults where
// it is mapped: both become errDatabase. Its pages carry no checksum, so every value has its own.
func openDatabase(dir string) (d *database, err error) {
	if err := vfs.OS().MkdirAll(dir); err != nil {
		return nil, err
	}
	return openFile(dir, false)
}

// viewDatabase opens the state.db of a stopped member for reading only.
func viewDatabase(dir string) (d *database, err error) { return openFile(dir, true) }

func openFile(dir string, readOnly bool) (d *database, err error) {
	defer faultsAreErrors(&err)()
	// The free list stays in the file: without it opening walks all pages on a goroutine that no fault may meet.
	db, err := bolt.Open(path.Join(dir, databaseName), 0o600, &bolt.Options{
		Timeout: databaseTimeout, FreelistType: bolt.FreelistMapType, ReadOnly: readOnly, InitialMmapSize: databaseGrowth,
		OpenFile: vfs.OpenFile, // a panic leaves the file open, and setAside must still be able to rename it
	})
	if isDamage(err) {
		return nil, fmt.Errorf("%w: %w", errDatabase, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path.Join(dir, databaseName), err)
	}
	return &database{db: db}, nil
}

// isDamage tells a file that is no database from one that cannot be opened now.
func isDamage(err error) bool {
	for _, damage := range []error{bolt.ErrInvalid, bolt.ErrChecksum, bolt.ErrVersionMismatch} {
		if errors.Is(err, damage) {
			return true
		}
	}
	return err != nil && strings.HasPrefix(err.Error(), "file size too small ") // bbolt has no value for it
}

// faultsAreErrors is deferred around what touches mapped pages: defer faultsAreErrors(&err)().
func faultsAreErrors(err *error) func() {
	before := debug.SetPanicOnFault(true)
	return func() {
		debug.SetPanicOnFault(before)
		if p := recover(); p != nil {
			*err = fmt.Errorf("%w: %v", errDatabase, p)
		}
	}
}

// setAside renames a damaged state.db so that a new one can be made, and somebody can look at the old.
func setAside(dir string) error {
	name := path.Join(dir, databaseName)
	return vfs.OS().Rename(name, name+damagedSuffix)
}

// check reads the structure of the whole file; each reads the values.
func (d *database) check() (err error) {
	defer faultsAreErrors(&err)()
	return d.db.View(func(tx *bolt.Tx) error {
		err := boltcheck.Check(tx)
		if errors.Is(err, boltcheck.ErrDamaged) {
			return fmt.Errorf("%w: %w", errDatabase, err)
		}
		if err == nil {
			d.sum, err = checkSum(tx)
		}
		return err
	})
}

// each calls fn with every record but those of table except, which may be 0, tables and keys in order. A value that does not fit its checksum is errDatabase. The value is fn's to keep.
func (d *database) each(except uint8, fn func(record) error) (err error) {
	defer faultsAreErrors(&err)()
	return d.db.View(func(tx *bolt.Tx) error {
		read := 0
		for table := tableMeta; table <= tableLast; table++ {
			b := tx.Bucket(bucketName(table))
			if b == nil || table == except {
				continue
			}
			err := b.ForEach(func(k, v []byte) error {
				rec, ok := unseal(table, k, v)
				if !ok {
					return fmt.Errorf("%w: table %d, key %x", errDatabase, table, k)
				}
				if read += len(k) + len(v); read >= residentBytesMax {
					read = 0
					release(tx)
				}
				return fn(rec)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// residentBytesMax is the size from which the mapped pages of state.db are not left in the resident memory of the process. The state is in memory already, and
// with a million light queues the file would double that.
const residentBytesMax = 16 << 20

// release needs a file that passed check or was written by this process: tx.Size is then within the mapping, which tx keeps in place.
func release(tx *bolt.Tx) {
	if tx.Size() > residentBytesMax {
		vfs.ReleaseMapped(tx.DB().Info().Data, tx.Size())
	}
}

// A stored key has a byte before it, since bbolt takes no empty ones; a stored value ends with the CRC-32C of table, key and value.
func sealKey(key string) []byte { return append([]byte{'k'}, key...) }

func sealSum(table uint8, key string, value []byte) uint32 {
	sum := crc32.Update(uint32(table), castagnoli, []byte(key))
	return crc32.Update(sum, castagnoli, value)
}

func seal(table uint8, key string, value []byte) []byte {
	v := append(make([]byte, 0, len(value)+4), value...)
	return binary.BigEndian.AppendUint32(v, sealSum(table, key, value))
}

func unseal(table uint8, k, v []byte) (rec record, ok bool) {
	if len(k) < 1 || len(v) < 4 {
		return record{}, false
	}
	rec = record{table, string(k[1:]), append([]byte(nil), v[:len(v)-4]...)}
	return rec, binary.BigEndian.Uint32(v[len(v)-4:]) == sealSum(table, rec.key, rec.value)
}

// load checks the file and makes a machine without queues of it, and the tails of its queues.
func (d *database) load() (*machine, []consumequeue.Tail, error) {
	if err := d.check(); err != nil {
		return nil, nil, err
	}
	m, tails := newMachine(noQueues{}), []consumequeue.Tail(nil)
	err := d.each(0, func(rec record) error {
		if !m.restore(rec, false, &tails) {
			return fmt.Errorf("%w: table %d, key %x does not decode", errDatabase, rec.table, rec.key)
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	m.finish()
	return m, tails, nil
}

// reserve has the disk set so many bytes aside for the next commits. bbolt's file has holes, and a hole needs space when it is written.
func (d *database) reserve(bytes int64) error {
	return d.resize(bytes, vfs.File.Preallocate)
}

// shrinkReservation frees what is set aside beyond so many bytes.
func (d *database) shrinkReservation(bytes int64) error {
	return d.resize(bytes, vfs.File.Truncate)
}

// size returns the size of the file's content.
func (d *database) size() (bytes int64, err error) {
	err = d.db.View(func(tx *bolt.Tx) error { bytes = tx.Size(); return nil })
	return bytes, err
}

// resize calls to with the file, and with the size of its content plus bytes.
func (d *database) resize(bytes int64, to func(vfs.File, int64) error) error {
	used, err := d.size()
	if err != nil {
		return err
	}
	file, err := vfs.OS().OpenReadWrite(d.db.Path())
	if err != nil {
		return err
	}
	defer file.Close()
	return to(file, used+bytes)
}

// commit makes one checkpoint durable. It empties f.records.
func (d *database) commit(f *frozen) error {
	// bbolt splits pages only when a transaction commits, so inserting many keys out of order takes quadratic time.
	names := slices.SortedFunc(maps.Keys(f.records), func(a, b recordName) int { return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.key, b.key)) })
	slices.SortFunc(f.tails, func(a, b consumequeue.Tail) int {
		return cmp.Or(cmp.Compare(a.Key.Topic, b.Key.Topic), cmp.Compare(a.Key.Queue, b.Key.Queue))
	})
	return d.update(func(w *writer) error {
		release(w.tx) // what the last checkpoint has read
		for _, name := range names {
			if value := f.records[name]; value == nil {
				w.remove(name.table, name.key)
			} else {
				w.put(name.table, name.key, *value)
			}
			delete(f.records, name) // the transaction has a copy
		}
		for i := range f.tails {
			w.tail(&f.tails[i])
		}
		w.put(tableMeta, "", f.meta)
		return w.err
	})
}

// replace makes the state of an image the only content.
func (d *database) replace(records []record, tails []consumequeue.Tail) error {
	return d.update(func(w *writer) error {
		for table := tableMeta; table <= tableLast; table++ {
			if err := w.tx.DeleteBucket(bucketName(table)); err != nil && !errors.Is(err, bolt.ErrBucketNotFound) {
				return err
			}
		}
		w.sum = 0
		for _, rec := range records {
			if rec.table != tableQueues {
				w.put(rec.table, rec.key, rec.value)
			}
		}
		for i := range tails {
			w.tail(&tails[i])
		}
		return w.err
	})
}

func (d *database) close() error { return d.db.Close() }

// writer puts records into a transaction and remembers the first error.
type writer struct {
	tx  *bolt.Tx
	sum uint32
	err error
}

func (w *writer) bucket(table uint8) *bolt.Bucket {
	if w.err != nil {
		return nil
	}
	b, err := w.tx.CreateBucketIfNotExists(bucketName(table))
	if w.err = err; err == nil && table == tableLight {
		b.FillPercent = 0.9 // a checkpoint may rewrite most pages of this table, and holds them all in memory
	}
	return b
}

func (w *writer) put(table uint8, key string, value []byte) {
	if b := w.bucket(table); b != nil {
		k, v := sealKey(key), seal(table, key, value)
		w.sum += checksumOf(v) - checksumOf(b.Get(k))
		w.err = b.Put(k, v)
	}
}

func (w *writer) remove(table uint8, key string) {
	if b := w.bucket(table); b != nil {
		k := sealKey(key)
		w.sum -= checksumOf(b.Get(k))
		w.err = b.Delete(k)
	}
}

func (w *writer) tail(t *consumequeue.Tail) {
	if t.Gone {
		w.remove(tableQueues, queueKey(t.Key))
	} else {
		w.put(tableQueues, queueKey(t.Key), tailValue(t))
	}
}
