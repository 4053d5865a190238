package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/internal/objectstore"
)

// Verify reads every page and block of an interval's index and of its Classes from the store, except in skipped
// objects, and checks that the tables agree on the messages. It returns their number. The error joins one
// [DamagedError] for each class that is damaged, or is ErrUnavailable.
func Verify(ctx context.Context, store objectstore.Store, archive Archive, in *Interval) (messages int64, err error) {
	r := NewReader(ReaderOptions{Store: store})
	defer r.Close()
	v := r.View(archive, nil).Waiting(ctx)
	expected := map[uint8]int64{}
	if err := v.Queues(in, func(q Queue) bool {
		expected[q.Class] += int64(q.Next - q.First)
		return true
	}); err != nil {
		return 0, err
	}
	var damage []error
	for _, class := range in.Classes {
		only := *in
		only.Classes = []Class{class}
		switch err := v.verifyClass(&only, expected[class.ID]); {
		case err == nil:
			messages += expected[class.ID]
		case IsDamage(err):
			damage = append(damage, err)
		default:
			return messages, err
		}
	}
	return messages, errors.Join(damage...)
}

// verifyClass reads the tables of an interval that has one class.
func (v View) verifyClass(in *Interval, expected int64) error {
	var rows, positionSums [len(columnsOf)]int64
	for _, kind := range []tableKind{messageTable, positionTable, keyTable} {
		tables, err := v.tables(in, kind)
		if err != nil {
			return err
		}
		for _, table := range tables {
			blocks := blockReader{view: v, table: table}
			var failure error
			err := v.scanRows(table, fromStart, func(leaf *page, row []int64) bool {
				rows[kind]++
				switch kind {
				case messageTable:
					positionSums[kind] += row[messagePosition]
					if !blocks.isSkipped(leaf, row) {
						_, failure = blocks.stored(leaf, row)
					}
				case positionTable:
					positionSums[kind] += row[positionPosition]
				}
				return failure == nil
			})
			if err = cmp.Or(err, failure); err != nil {
				return err
			}
		}
	}

	if slices.ContainsFunc(in.Skipped, func(o DataObject) bool { return o.Class == in.Classes[0].ID }) {
		return nil // rows are missing from all its tables
	}
	if rows[messageTable] != expected || rows[positionTable] != expected || positionSums[messageTable] != positionSums[positionTable] {
		return &DamagedError{
			Object: v.archive.IndexName(in.Upload),
			Err: fmt.Errorf("the tables of class %d disagree: its queues have %d messages, its message table %d, its position tables %d",
				in.Classes[0].ID, expected, rows[messageTable], rows[positionTable]),
		}
	}
	return nil
}
