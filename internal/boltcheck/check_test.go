package boltcheck

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open returns a database with small pages, so that few records make a deep tree.
func open(t *testing.T) *bbolt.DB {
	db, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bbolt.Options{PageSize: 512, NoSync: true})
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

// change puts the keys from first to end into a bucket, or deletes them if value is nil.
func change(t *testing.T, db *bbolt.DB, bucket byte, first, end int, value []byte) {
	must(t, db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte{bucket})
		for i := first; i < end && err == nil; i++ {
			if key := fmt.Appendf(nil, "%04d", i); value == nil {
				err = b.Delete(key)
			} else {
				err = b.Put(key, value)
			}
		}
		return err
	}))
}

func TestWhateverBboltWritesPasses(t *testing.T) {
	db := open(t)
	rng := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		must(t, db.View(Check))
		first := rng.IntN(400) * rng.IntN(2)
		value := [][]byte{nil, nil, {}, make([]byte, 40), make([]byte, 700)}[rng.IntN(5)]
		change(t, db, byte(rng.IntN(3)), first, first+rng.IntN(1<<rng.IntN(11)), value)
	}
}

func countRecords(tx *bbolt.Tx) (records int, err error) {
	err = tx.ForEach(func(_ []byte, b *bbolt.Bucket) error {
		if b == nil {
			return ErrDamaged
		}
		return b.ForEach(func(_, _ []byte) error { records++; return nil })
	})
	return records, err
}

func TestNoFlippedBitHidesARecordOrCrashes(t *testing.T) {
	db := open(t)
	change(t, db, 1, 0, 2, []byte("inline"))
	change(t, db, 2, 0, 24, []byte("in a tree"))
	change(t, db, 4, 0, 1, make([]byte, 600))
	whole, err := os.ReadFile(db.Path())
	must(t, err)
	file, err := os.OpenFile(db.Path(), os.O_WRONLY, 0)
	must(t, err)
	defer file.Close()
	var size int64
	must(t, db.View(func(tx *bbolt.Tx) error { size = tx.Size(); return nil }))

	found := 0
	for at := int64(metaPages * db.Info().PageSize); at < size; at++ {
		for _, bit := range []int{0, 1, 2 + int(at%6), 8} { // the last one restores the byte
			_, err := file.WriteAt([]byte{whole[at] ^ 1<<bit}, at)
			must(t, err)
			var records int
			if err = db.View(Check); err == nil {
				err = db.View(func(tx *bbolt.Tx) (err error) { records, err = countRecords(tx); return err })
			}
			if errors.Is(err, ErrDamaged) && bit < 8 {
				found++
			} else if records != 27 {
				t.Fatalf("bit %d of byte %d leaves %d records: %v", bit, at, records, err)
			}
		}
	}
	if found < 27*3*elementSize {
		t.Errorf("only %d flips were found", found)
	}
}
