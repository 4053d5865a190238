package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The requests with which a cluster is adopted into the catalog. They are raftmq's own. Both have an AdoptRequest as
// their body.
const (
	// CodeCatalogInventory returns an Inventory.
	CodeCatalogInventory int32 = reqcode.CatalogInventory
	// CodeCatalogAdopt makes a broker group follow the catalog. The catalog group must get it first.
	CodeCatalogAdopt int32 = reqcode.CatalogAdopt
)

// FieldCatalogGroups is the extField in which the response to a change of users or rules lists the broker groups that
// get it from the catalog, separated by commas.
const FieldCatalogGroups = "raftmqCatalogGroups"

// AdoptRequest is the body of CodeCatalogInventory and CodeCatalogAdopt.
type AdoptRequest struct {
	Skip   int      `json:"skip,omitempty"`   // for an inventory: the number of items already received
	Groups []string `json:"groups,omitempty"` // for the catalog group: the broker groups that may be adopted
	Prefer string   `json:"prefer,omitempty"` // for the catalog group: the one of them that wins conflicts
}

// Inventory lists what a broker group has that must be the same in the whole cluster.
type Inventory struct {
	CatalogGroup string          `json:"catalogGroup"` // the first broker group in its cluster file
	Epoch        string          `json:"epoch"`        // the epoch of the catalog that it follows, or holds and may serve; "" if none
	Revision     uint64          `json:"revision"`
	Items        []InventoryItem `json:"items"`
	More         bool            `json:"more"`
}

// InventoryItem is a user, the rules of a user, a consumer group or a cluster-wide setting.
type InventoryItem struct {
	Kind       string `json:"kind"`
	Name       string `json:"name"`
	Digest     string `json:"digest"`
	Everywhere bool   `json:"everywhere,omitempty"` // it is a conflict if some broker groups lack the item
}

// Conflict is an item on which broker groups disagree.
type Conflict struct {
	Kind     string     `json:"kind"`
	Name     string     `json:"name"`
	Variants [][]string `json:"variants"`          // the broker groups that have it, grouped by equal value
	Missing  []string   `json:"missing,omitempty"` // the broker groups that lack it, if that matters
}

// Adoption is the plan for bringing a cluster into the catalog.
type Adoption struct {
	CatalogGroup string     `json:"catalog_group"`
	Following    []string   `json:"following"` // the broker groups that follow the catalog already
	Adopt        []string   `json:"adopt"`     // the others, in the order in which they are adopted
	Conflicts    []Conflict `json:"conflicts"`

	leaders map[string]Leader
	prefer  string
}

// PlanAdoption compares the broker groups of one cluster and changes nothing. prefer names the broker group that wins
// conflicts, or is "".
func PlanAdoption(ctx context.Context, leaders []Leader, prefer string) (*Adoption, error) {
	a := &Adoption{
		Following: []string{},
		Adopt:     []string{},
		Conflicts: []Conflict{},
		leaders:   map[string]Leader{},
		prefer:    prefer,
	}
	inventories := map[string]*Inventory{}
	err := EachLeader(ctx, leaders, Policy{Retry: true}, func(ctx context.Context, leader Leader) (err error) {
		inventories[leader.Name], err = inventoryOf(ctx, leader)
		return err
	}).Err()
	if err != nil {
		return nil, err
	}
	for _, leader := range leaders {
		a.leaders[leader.Name] = leader
		named := inventories[leader.Name].CatalogGroup
		if a.CatalogGroup = cmp.Or(a.CatalogGroup, named); named != a.CatalogGroup {
			return nil, fmt.Errorf("the cluster file of %s begins with broker group %s, but that of %s with %s; give all nodes the same file and restart them",
				leaders[0].Name, a.CatalogGroup, leader.Name, named)
		}
	}

	home := inventories[a.CatalogGroup]
	if home == nil {
		return nil, fmt.Errorf("broker group %s, which holds the catalog, is not registered; see: raftmq cluster status", a.CatalogGroup)
	}
	if prefer != "" && inventories[prefer] == nil {
		return nil, fmt.Errorf("the preferred broker group %s is not registered; see: raftmq cluster status", prefer)
	}
	if home.Epoch != "" { // the catalog may have moved on while the others were asked
		if home, err = inventoryOf(ctx, a.leaders[a.CatalogGroup]); err != nil {
			return nil, fmt.Errorf("broker group %s: %w", a.CatalogGroup, err)
		}
	}

	compared := map[string]*Inventory{a.CatalogGroup: home}
	for _, name := range slices.Sorted(maps.Keys(inventories)) {
		if inv := inventories[name]; home.Epoch != "" && inv.Epoch == home.Epoch && inv.Revision <= home.Revision {
			a.Following = append(a.Following, name)
		} else if name != a.CatalogGroup {
			a.Adopt, compared[name] = append(a.Adopt, name), inv
		}
	}
	if at := slices.Index(a.Adopt, prefer); at > 0 {
		a.Adopt = slices.Insert(slices.Delete(a.Adopt, at, at+1), 0, prefer)
	}
	if home.Epoch == "" {
		a.Adopt = slices.Insert(a.Adopt, 0, a.CatalogGroup)
	}
	a.Conflicts = append(a.Conflicts, conflictsOf(compared)...)
	return a, nil
}

func inventoryOf(ctx context.Context, leader Leader) (*Inventory, error) {
	var items []InventoryItem
	for {
		var page Inventory
		err := leader.InvokeJSON(ctx, CodeCatalogInventory, nil, AdoptRequest{Skip: len(items)}, &page)
		if client.IsCode(err, protocol.RequestCodeNotSupported) {
			return nil, errors.New("its leader runs a release without the cluster catalog; upgrade all nodes first")
		} else if err != nil {
			return nil, err
		}
		items = append(items, page.Items...)
		if !page.More {
			page.Items = items
			return &page, nil
		}
	}
}

func conflictsOf(inventories map[string]*Inventory) (conflicts []Conflict) {
	groups := slices.Sorted(maps.Keys(inventories))
	digests := map[InventoryItem]map[string]string{} // by item without its digest, then by broker group
	for _, group := range groups {
		for _, item := range inventories[group].Items {
			digest := item.Digest
			item.Digest = ""
			if digests[item] == nil {
				digests[item] = map[string]string{}
			}
			digests[item][group] = digest
		}
	}

	for item, of := range digests {
		c := Conflict{Kind: item.Kind, Name: item.Name}
		for _, group := range groups {
			digest, has := of[group]
			switch at := slices.IndexFunc(c.Variants, func(equal []string) bool { return of[equal[0]] == digest }); {
			case !has && item.Everywhere:
				c.Missing = append(c.Missing, group)
			case has && at < 0:
				c.Variants = append(c.Variants, []string{group})
			case has:
				c.Variants[at] = append(c.Variants[at], group)
			}
		}
		if len(c.Variants) > 1 || len(c.Missing) > 0 {
			conflicts = append(conflicts, c)
		}
	}

	slices.SortFunc(conflicts, func(a, b Conflict) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	return conflicts
}

// ErrConflicts means that an adoption was refused, because broker groups disagree and none is preferred.
var ErrConflicts = errors.New("the broker groups disagree, and nothing was changed")

// Check returns ErrConflicts if Run would refuse the plan.
func (a *Adoption) Check() error {
	if len(a.Conflicts) > 0 && a.prefer == "" {
		return ErrConflicts
	}
	return nil
}

// Run carries out the plan. It stops at the first failure, so that no broker group is adopted before the preferred one.
// Those that were adopted stay so, and a new plan continues with the rest.
func (a *Adoption) Run(ctx context.Context) error {
	if err := a.Check(); err != nil || len(a.Adopt) == 0 {
		return err
	}
	others := slices.DeleteFunc(slices.Clone(a.Adopt), func(name string) bool { return name == a.CatalogGroup })
	body, _ := json.Marshal(AdoptRequest{Groups: others, Prefer: a.prefer})
	for _, name := range append([]string{a.CatalogGroup}, others...) {
		if _, err := a.leaders[name].Invoke(ctx, CodeCatalogAdopt, nil, body); err != nil {
			return fmt.Errorf("broker group %s: %w\nrun the command again to adopt the rest", name, err)
		}
	}
	return nil
}
