package state

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
)

func TestMissingAndOutdatedRecordsAreNoticed(t *testing.T) {
	queues := func(tx *bolt.Tx) *bolt.Bucket { return tx.Bucket(bucketName(tableQueues)) }
	key := queueKey(storyKey)
	for name, harm := range map[string]func(tx *bolt.Tx, older []byte) error{
		"a missing record":   func(tx *bolt.Tx, _ []byte) error { return queues(tx).Delete(sealKey(key)) },
		"a missing table":    func(tx *bolt.Tx, _ []byte) error { return tx.DeleteBucket(bucketName(tableQueues)) },
		"an outdated record": func(tx *bolt.Tx, older []byte) error { return queues(tx).Put(sealKey(key), older) },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			m.story()
			m.checkpoint()
			d := m.state.db
			var older []byte
			err := d.db.View(func(tx *bolt.Tx) error { older = append(older, queues(tx).Get(sealKey(key))...); return nil })
			m.append(send(storyKey.Topic, storyKey.Queue, 0, "newer"))
			m.checkpoint()
			want := m.digest()

			err = errors.Join(err, d.update(func(w *writer) error { return harm(w.tx, older) }))
			if err != nil {
				t.Fatal(err)
			}
			m.restart()
			m.catchUp()
			if _, err := os.Stat(filepath.Join(m.realDir, databaseName+damagedSuffix)); err != nil || m.digest() != want {
				t.Errorf("the state was not rebuilt: %v", err)
			}
		})
	}
}

func TestWritesOfAnEarlierReleaseAreNoDamage(t *testing.T) {
	m := newMember(t)
	m.story()
	m.checkpoint()
	err := m.state.db.db.Update(func(tx *bolt.Tx) error {
		meta := tx.Bucket(bucketName(tableMeta))
		return meta.SetSequence(meta.Sequence() ^ 1) // the sum of an earlier transaction
	})
	if err != nil {
		t.Fatal(err)
	}

	for range 2 {
		m.restart()
		m.append(send(storyKey.Topic, storyKey.Queue, 0, "newer"))
		m.checkpoint()
	}
	if _, err := os.Stat(filepath.Join(m.realDir, databaseName+damagedSuffix)); err == nil {
		t.Error("state.db was set aside")
	}
}
