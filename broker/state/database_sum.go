package state

import (
	"encoding/binary"
	"fmt"

	bolt "go.etcd.io/bbolt"
)

// The checksum of a record cannot show that another is missing, or that a lost write has left an older version. So
// each transaction stores the sum of all checksums in the sequence number of the meta bucket, with its own id. The id
// tells whether the sum is current: releases before 0.12 write state.db without updating it.

// checksumOf returns the checksum with which a stored value ends, or 0 if there is no value.
func checksumOf(sealed []byte) uint32 {
	if len(sealed) < 4 {
		return 0
	}
	return binary.BigEndian.Uint32(sealed[len(sealed)-4:])
}

// update runs write in a transaction, and stores the new sum.
func (d *database) update(write func(*writer) error) error {
	w := writer{sum: d.sum}
	err := d.db.Update(func(tx *bolt.Tx) error {
		w.tx = tx
		w.err = write(&w)
		if meta := w.bucket(tableMeta); meta != nil {
			return meta.SetSequence(uint64(tx.ID())<<32 | uint64(w.sum))
		}
		return w.err
	})
	if err == nil {
		d.sum = w.sum
	}
	return err
}

// checkSum returns the sum of all records' checksums. The error is errDatabase if another sum is stored, or if the file
// has anything but tables.
func checkSum(tx *bolt.Tx) (sum uint32, err error) {
	err = tx.ForEach(func(name []byte, b *bolt.Bucket) error {
		if b == nil || len(name) != 1 || name[0] < tableMeta || name[0] > tableLast {
			return fmt.Errorf("%w: %x is no table", errDatabase, name)
		}
		return b.ForEach(func(_, sealed []byte) error {
			sum += checksumOf(sealed)
			return nil
		})
	})
	meta := tx.Bucket(bucketName(tableMeta))
	if err != nil || meta == nil {
		return sum, err
	}

	if stored := meta.Sequence(); uint32(stored>>32) == uint32(tx.ID()) && uint32(stored) != sum {
		return 0, fmt.Errorf("%w: records are missing or outdated", errDatabase)
	}
	return sum, nil
}
