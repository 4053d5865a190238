package namesrv

import "strings"

// UnroutedField, in the response to request 106, lists the broker groups whose topics the NameServer does not know,
// because only their followers have registered. The names are separated by commas.
const UnroutedField = "raftmqUnrouted"

// unrouted returns the value of UnroutedField.
func (t *table) unrouted() string {
	var names []string
	for _, g := range t.live("") {
		if g.tableTerm < 0 && g.byID(0) == nil && !t.retired[g.cluster+"/"+g.name] {
			names = append(names, g.name)
		}
	}
	return strings.Join(names, ",")
}
