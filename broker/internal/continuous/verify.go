package continuous

import "context"

// Refresh has the leader list the backup and run a round, which uploads what is missing. It does not block.
func (t *Task) Refresh() { t.refresh.Store(true) }

// Verify returns what is wrong with each object that a restore would need, and has those uploaded again. If quick, it
// only looks for missing objects. It deletes the corrupt ones, so that the listing of any later leader shows the
// damage.
func (t *Task) Verify(ctx context.Context, quick bool) (map[string]string, error) {
	_, h, ok := t.owned()
	if !ok {
		return nil, nil
	}
	defer t.Refresh() // also without damage: nothing in the store shows that the newest chunk or manifest is gone
	l, err := h.List(ctx)
	if err != nil {
		return nil, err
	}
	damage, err := h.Check(ctx, l, quick)
	if err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, object := range damage.Objects {
		found[object.Name] = object.Err.Error()
	}
	for _, name := range damage.Corrupt {
		if err = t.checkOwner(ctx, h); err == nil {
			err = h.Store.Delete(ctx, name)
		}
		if err != nil {
			found[name] += "; it cannot be replaced: " + err.Error()
		}
	}
	return found, nil
}
