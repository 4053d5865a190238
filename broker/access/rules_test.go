package access

import (
	"math/rand/v2"
	"net/netip"
	"testing"
)

func TestAnAddressThatNoRuleFavorsHasNoFurtherRight(t *testing.T) {
	first, second := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	sources := [][]netip.Prefix{nil, {netip.PrefixFrom(first, 32)}, {netip.PrefixFrom(second, 32)}, {netip.PrefixFrom(first, 8)}}
	random := rand.New(rand.NewPCG(1, 2))
	some := func() (rules []Rule) {
		for range random.IntN(4) {
			pattern, err := ParsePattern([]string{"*", "Topic:*", "Topic:a*", "Topic:ab"}[random.IntN(4)])
			if err != nil {
				t.Fatal(err)
			}
			rules = append(rules, Rule{pattern, []Action{Pub, Sub, Pub | Sub}[random.IntN(3)], sources[random.IntN(4)], random.IntN(2) == 0})
		}
		return rules
	}

	for range 10_000 {
		rules := Rules{Custom: some(), Default: some()}
		for _, actions := range []Action{Pub, Sub, Pub | Sub} {
			on := Resource{Kind: Topic, Name: "ab"}
			atFirst, _ := rules.Decide(on, actions, first)
			atSecond, _ := rules.Decide(on, actions, second)
			if atFirst && !atSecond && rules.Favors(first, second) == nil {
				t.Fatalf("%v: %+v", actions, rules)
			}
		}
	}
}
