package histories

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// plan is a history in words. Settings come first. Then come kinds of topics, each followed by the kinds of its
// consumers, and then actions, each followed by the fault that strikes during its command, if any.
type plan []string

const (
	oneGroup       = "one-group" // config init --groups 1
	tier           = "tier"
	authentication = "auth"
	adminVisitor   = "admin-visitor" // anonymous clients try the admin ports, also from the nodes themselves
)

var settings = []string{oneGroup, tier, authentication, adminVisitor}

const (
	topicsPerPlan  = 3
	actionsPerPlan = 4

	// The action canary is not drawn. It ends every tenth plan, so that it runs on whatever the others have left.
	canary      = "canary"
	canaryEvery = 10
	// Nor are the actions share-work and broadcast-jobs. Each ends every fourth plan.
	broadcastJobs  = "broadcast-jobs"
	shareWork      = "share-work"
	shareWorkEvery = 4
	// Nor is the action short-disks, after which consumed messages are gone. It ends every third plan that has no tier.
	shortDisks      = "short-disks"
	shortDisksEvery = 3
	// Nor is the action monitor. It ends every plan.
	monitor = "monitor"
)

func (p plan) String() string { return strings.Join(p, " ") }

// has reports whether the plan has the words of a pattern in their order, with any others between them. In a pattern,
// a|b stands for either word.
func (p plan) has(pattern string) bool {
	for word := range strings.FieldsSeq(pattern) {
		at := slices.IndexFunc(p, func(w string) bool { return slices.Contains(strings.Split(word, "|"), w) })
		if at < 0 {
			return false
		}
		p = p[at+1:]
	}
	return true
}

func oneOf[T any](rng *rand.Rand, all []T) T { return all[rng.IntN(len(all))] }

func names[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// draw returns the plan of a seed, which has none of the excluded combinations.
func draw(seed uint64, excluded []exclusion) (p plan) {
	rng := rand.New(rand.NewPCG(seed, 4))
	add := func(words ...string) bool {
		longer := slices.Concat(p, words)
		if slices.ContainsFunc(excluded, func(e exclusion) bool { return longer.has(e.pattern) }) {
			return false
		}
		p = longer
		return true
	}
	for i, percent := range []int{20, 50, 60, 20} {
		if rng.IntN(100) < percent {
			add(settings[i])
		}
	}
	for n := 0; n < topicsPerPlan; {
		name := oneOf(rng, names(topicKinds))
		if consumers := strings.Fields(topicKinds[name].consumers); !p.has(name) && add(name, oneOf(rng, consumers)) {
			n++
			if rng.IntN(2) == 0 {
				add(oneOf(rng, consumers))
			}
		}
	}
	drawn := slices.DeleteFunc(names(actions), func(name string) bool {
		return slices.Contains([]string{canary, shareWork, broadcastJobs, shortDisks, monitor}, name)
	})
	for n := 0; n < actionsPerPlan; {
		if name := oneOf(rng, drawn); p.has(actions[name].after) && add(name) {
			n++
			if rng.IntN(3) > 0 && !actions[name].disaster {
				add(oneOf(rng, names(faults)))
			}
		}
	}
	if seed%canaryEvery == 0 {
		add(canary, oneOf(rng, names(faults)))
	}
	if seed%shareWorkEvery == 3 {
		add(shareWork, oneOf(rng, names(faults)))
	}
	if seed%shortDisksEvery == 2 && !p.has(tier) && !p.has("broadcast") { // broadcasting consumers hold log only while connected
		add(shortDisks, oneOf(rng, []string{"crash", "crash-all", "partition"}))
	}
	if seed%shareWorkEvery == 1 {
		add(broadcastJobs, oneOf(rng, names(faults)))
	}
	add(monitor, monitoredFaults[seed%uint64(len(monitoredFaults))])
	return p
}

func vocabulary() []string {
	return slices.Concat(settings, names(topicKinds), names(consumerKinds), names(actions), names(faults))
}

func TestPlansUseAllWordsAndAvoidTheExclusions(t *testing.T) {
	used, matched := map[string]bool{}, map[string]bool{}
	for seed := range uint64(2000) {
		free := draw(seed, nil)
		for _, word := range free {
			used[word] = true
		}
		for _, e := range exclusions {
			matched[e.pattern] = matched[e.pattern] || free.has(e.pattern)
		}
	}
	for seed := range uint64(100) {
		if p := draw(seed, exclusions); slices.ContainsFunc(exclusions, func(e exclusion) bool { return p.has(e.pattern) }) {
			t.Errorf("the plan %q has an excluded combination", p)
		}
	}
	if all := slices.Sorted(slices.Values(vocabulary())); !slices.Equal(names(used), all) {
		t.Errorf("the plans have the words\n%v, want each of these once:\n%v", names(used), all)
	}
	for _, e := range exclusions {
		words := strings.Fields(strings.ReplaceAll(e.pattern, "|", " "))
		if !matched[e.pattern] || slices.ContainsFunc(words, func(w string) bool { return !used[w] }) {
			t.Errorf("the exclusion %q (%s) has an unknown word, or matches no plan", e.pattern, e.symptom)
		}
	}
}
