package health

import "strings"

// CheckAddress judges the floating address of the node owner.
func CheckAddress(address, owner string, holders []string) []Finding {
	r := AddressTakenOver
	switch {
	case len(holders) == 0:
		r = AddressUnheld
	case len(holders) > 1:
		r = AddressContested
	case holders[0] == owner:
		return nil
	}
	return []Finding{r.Find("address", address, "node", owner, "nodes", strings.Join(holders, ", "))}
}
