package access

import (
	"cmp"
	"slices"
)

// Deciding returns the rules that decide whether an action on a resource is allowed: the first whose sources have the
// client's address does. Without one it is denied. After a rule for any address nothing follows.
func (r *Rules) Deciding(on Resource, action Action) []Rule {
	var all []Rule
	for _, rules := range [][]Rule{r.Custom, r.Default} {
		matching := slices.DeleteFunc(slices.Clone(rules), func(one Rule) bool { return one.Actions&action == 0 || !one.Pattern.matches(on) })
		slices.SortStableFunc(matching, func(a, b Rule) int {
			if c := cmp.Compare(b.Pattern.exactness(), a.Pattern.exactness()); c != 0 {
				return c
			}
			return cmp.Compare(denials(a), denials(b))
		})
		all = append(all, matching...)
	}
	if end := slices.IndexFunc(all, func(one Rule) bool { return len(one.Sources) == 0 }); end >= 0 {
		return all[:end+1]
	}
	return all
}

// denials puts rules that deny first.
func denials(r Rule) int {
	if r.Deny {
		return 0
	}
	return 1
}
