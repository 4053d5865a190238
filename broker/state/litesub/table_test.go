package litesub

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func names(text string) []string { return strings.Fields(text) }

func TestLimitsCountNetGrowth(t *testing.T) {
	table, a, b := New(), Client{"g", "a"}, Client{"g", "b"}
	table.limit = 4
	for i, step := range []struct {
		change          Change
		overQuota, full bool
		count           int
	}{
		{change: Change{Client: a, Add: names("p q r s"), Quota: 3}, overQuota: true},
		{change: Change{Client: a, Add: names("p q r"), Quota: 3}, count: 3},
		{change: Change{Client: a, Add: names("p q r"), Quota: 3, TakeOver: true}, count: 3},
		{change: Change{Client: a, Add: names("s"), Quota: 3}, overQuota: true, count: 3},
		{change: Change{Client: a, Add: names("s"), Remove: names("p"), Quota: 1}, count: 3},
		{change: Change{Client: b, Add: names("x y"), Quota: 3}, full: true, count: 3},
		{change: Change{Client: b, Add: names("x"), Quota: 3}, count: 4},
		{change: Change{Client: b, Add: names("y"), Remove: names("x"), Quota: 3}, count: 4},
		{change: Change{Client: a, Remove: names("a b c d e q")}, count: 3},
		{change: Change{Client: a, RemoveAll: true}, count: 1},
	} {
		if o := table.Apply(&step.change); o.OverQuota != step.overQuota || o.TableFull != step.full || table.Count() != step.count {
			t.Errorf("step %d: %+v, %d subscriptions", i, o, table.Count())
		}
	}
}

// The model has the status of each client and lite topic. Changes go through Plan and the codec, and the table is
// rebuilt from its changed records.
func TestTableAgreesWithAModel(t *testing.T) {
	const subscribed, evicted = 1, 2
	rng := rand.New(rand.NewPCG(1, 2))
	ids, all := names("a b c"), names("p q r s")
	table, model, stored := New(), map[[2]string]int{}, map[string][]byte{}
	for step := range 3000 {
		id, action, exclusive := ids[rng.IntN(len(ids))], rng.IntN(7), step/100%2 == 0
		listed := slices.DeleteFunc(slices.Clone(all), func(string) bool { return rng.IntN(2) == 0 })
		c := Change{Client: Client{"g", id}, Exclusive: exclusive, Quota: len(all), TakeOver: action < 2, RemoveAll: action == 6}
		complete := action == 2 || action == 3
		if action < 4 {
			c.Add = listed
		} else if !c.RemoveAll {
			c.Remove = listed
		}
		before := maps.Clone(model)
		for _, name := range all {
			own, add := [2]string{id, name}, slices.Contains(c.Add, name)
			rivals := slices.DeleteFunc(slices.Clone(ids), func(other string) bool {
				return !exclusive || other == id || model[[2]string{other, name}] != subscribed
			})
			switch {
			case c.RemoveAll, slices.Contains(c.Remove, name), complete && !add:
				delete(model, own)
			case add && c.TakeOver:
				model[own] = subscribed
				for _, rival := range rivals {
					model[[2]string{rival, name}] = evicted
				}
			case add && model[own] == 0:
				model[own] = subscribed + min(len(rivals), 1)
			}
		}
		table.Plan(&c, complete)
		if c.IsEmpty() != maps.Equal(before, model) {
			t.Fatalf("step %d: the plan is %+v, from %v to %v", step, c, before, model)
		}
		decoded, ok := DecodeChange(AppendChange(nil, &c))
		if !ok {
			t.Fatalf("step %d: %+v does not decode", step, c)
		}
		table.Apply(decoded)
		table.ChangedRecords(func(key string, value []byte) { stored[key] = value })
		restored := New()
		for key, value := range stored {
			if value != nil && !restored.Restore([]byte(key), value) {
				t.Fatalf("step %d: record %q does not decode", step, key)
			}
		}
		for _, tb := range []*Table{table, restored} {
			for _, name := range all {
				var want []string
				for _, id := range ids {
					status := model[[2]string{id, name}]
					if status == subscribed {
						want = append(want, id)
					}
					if tb.IsSubscribed(Client{"g", id}, name) != (status == subscribed) || tb.IsEvicted(Client{"g", id}, name) != (status == evicted) {
						t.Fatalf("step %d: %s should have status %d in %s", step, id, status, name)
					}
				}
				if got := tb.Subscribers("g", name); !slices.Equal(got, want) || tb.Count() != len(model) {
					t.Fatalf("step %d: %s has the subscribers %v, want %v; %d in all, want %d", step, name, got, want, tb.Count(), len(model))
				}
			}
		}
	}
}

func FuzzDecodeChange(f *testing.F) {
	whole := AppendChange(nil, &Change{Client: Client{"g", "a"}, Add: names("p q"), Remove: names("r"), TakeOver: true, Quota: 7})
	for end := range len(whole) + 1 {
		f.Add(whole[:end])
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		if c, ok := DecodeChange(payload); ok && !reflect.DeepEqual(AppendChange(nil, c), payload) {
			t.Errorf("%+v is encoded differently", c)
		}
	})
}
