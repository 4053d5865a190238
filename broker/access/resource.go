package access

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// Kind is the type of a resource, such as topic or consumer group.
type Kind uint8

const (
	Any Kind = iota // in rules only
	Cluster
	Namespace
	Topic
	Group
)

var kindNames = [...]string{Any: "*", Cluster: "Cluster", Namespace: "Namespace", Topic: "Topic", Group: "Group"}

func (k Kind) String() string { return kindNames[k] }

// Resource is something that a request accesses, and to which ACL rules apply.
type Resource struct {
	Kind Kind
	Name string
}

func (r Resource) String() string { return r.Kind.String() + ":" + r.Name }

// Action is an operation on a resource. Actions are bits, so a set of them is their bitwise OR.
type Action uint8

const (
	Pub Action = 1 << iota
	Sub
	Create
	Update
	Delete
	Get
	List
	All = 1<<iota - 1
)

var actionNames = map[string]Action{"all": All, "pub": Pub, "sub": Sub, "create": Create, "update": Update, "delete": Delete, "get": Get, "list": List}

// actionOrder is the order in which a set is written.
var actionOrder = []string{"Pub", "Sub", "Create", "Update", "Delete", "Get", "List"}

// Names lists the actions of a set as rules have them.
func (a Action) Names() []string {
	if a == All {
		return []string{"All"}
	}
	var names []string
	for i, name := range actionOrder {
		if a&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func (a Action) String() string { return strings.Join(a.Names(), ",") }

// ParseActions reads names of actions in any letter case.
func ParseActions(names []string) (all Action, err error) {
	for _, name := range names {
		one, ok := actionNames[strings.ToLower(strings.TrimSpace(name))]
		if !ok {
			return 0, fmt.Errorf("action %q is none of All, %s", name, strings.Join(actionOrder, ", "))
		}
		all |= one
	}
	if all == 0 {
		return 0, fmt.Errorf("there is no action, there must be some of All, %s", strings.Join(actionOrder, ", "))
	}
	return all, nil
}

// Pattern names resources in a rule: one, those whose names begin alike, or all of a kind or of any.
type Pattern struct {
	Kind   Kind
	Name   string
	Prefix bool // Name is how names begin; "" begins all
}

// SplitResource reads Kind:name, as rules, quotas and scopes have it. The kind is one of kinds, written in any letter
// case; the result is its index, or -1.
func SplitResource(text string, kinds ...string) (kind int, name string) {
	written, name, _ := strings.Cut(strings.TrimLeftFunc(text, unicode.IsSpace), ":")
	return slices.IndexFunc(kinds, func(known string) bool { return strings.EqualFold(written, known) }), name
}

// patternKinds has the names of the kinds, followed by another name for Any.
var patternKinds = slices.Concat(kindNames[:], []string{"Any"})

// ParsePattern reads Kind:name, Kind:begin* , Kind:* or *, the kind in any letter case.
func ParsePattern(text string) (p Pattern, err error) {
	text = strings.TrimSpace(text)
	if text == "*" {
		return Pattern{Prefix: true}, nil
	}
	kind, name := SplitResource(text, patternKinds...)
	if kind < len(kindNames) {
		p.Kind = Kind(kind)
	}
	switch p.Name, p.Prefix = strings.CutSuffix(name, "*"); {
	case kind < 0:
		return Pattern{}, fmt.Errorf("resource %q does not begin with Topic, Group, Cluster or Namespace", text)
	case name == "":
		return Pattern{}, fmt.Errorf("resource %q has no name; Topic:orders, Topic:orders* and Topic:* are resources", text)
	case strings.Contains(p.Name, "*"):
		return Pattern{}, fmt.Errorf("resource %q has a * in the middle; it may stand at the end only", text)
	case p.Kind == Any && p.Name != "":
		return Pattern{}, fmt.Errorf("resource %q has a name, and no kind: it must begin with Topic, Group, Cluster or Namespace", text)
	}
	return p, nil
}

func (p Pattern) String() string {
	if p.Kind == Any {
		return "*"
	}
	if p.Prefix {
		return p.Kind.String() + ":" + p.Name + "*"
	}
	return p.Kind.String() + ":" + p.Name
}

// matches reports whether a resource is one of those that p names.
func (p Pattern) matches(r Resource) bool {
	switch {
	case p.Kind != Any && p.Kind != r.Kind:
		return false
	case p.Prefix:
		return strings.HasPrefix(r.Name, p.Name)
	default:
		return p.Name == r.Name
	}
}

// exactness orders patterns that match the same resource: a kind before any, a whole name before a beginning, a longer
// beginning before a shorter one.
func (p Pattern) exactness() int {
	exact := len(p.Name)
	if p.Kind != Any {
		exact += 1 << 20
	}
	if !p.Prefix {
		exact += 1 << 21
	}
	return exact
}
