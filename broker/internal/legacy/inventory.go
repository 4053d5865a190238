package legacy

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
)

// inventoryPage is the number of items in one response, which keeps it well below the frame limit.
const inventoryPage = 20_000

// compared returns the records on which all broker groups must agree. A switch that is off equals one that was never
// set.
func compared(records []*state.CatalogRecord) []*state.CatalogRecord {
	return slices.DeleteFunc(slices.Clone(records), func(rec *state.CatalogRecord) bool {
		return rec.Scope != "" || (rec.Kind == catalogserver.KindSetting && rec.Value == "false")
	})
}

// inventoryOf lists one page of a broker group's cluster-wide records. Their digests are keyed with the catalog group's
// secret, so that they can be compared but give no means to guess a password.
func inventoryOf(records []*state.CatalogRecord, skip int, secret []byte) (inv admin.Inventory) {
	records = compared(records)
	slices.SortFunc(records, func(a, b *state.CatalogRecord) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	records = records[min(max(skip, 0), len(records)):]
	inv.More = len(records) > inventoryPage
	for _, rec := range records[:min(len(records), inventoryPage)] {
		mac := hmac.New(sha256.New, secret)
		fmt.Fprintf(mac, "catalog inventory %s %q %s", rec.Kind, rec.Name, rec.Value)
		inv.Items = append(inv.Items, admin.InventoryItem{
			Kind:       rec.Kind,
			Name:       rec.Name,
			Digest:     hex.EncodeToString(mac.Sum(nil)[:12]),
			Everywhere: catalogserver.IsAccessControl(rec.CatalogKey),
		})
	}
	return inv
}
