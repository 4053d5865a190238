package restore

import "time"

// Promotion asks a running node to restore the broker groups that it would bootstrap.
type Promotion struct {
	Selection
	Running  []string `json:"running,omitempty"` // broker groups that need no restore
	TakeOver bool     `json:"take_over,omitempty"`
	DryRun   bool     `json:"dry_run,omitempty"` // change nothing, and also check the broker groups of other nodes
}

// Promoted is the answer to a Promotion.
type Promoted struct {
	Groups []PromotedGroup `json:"groups"`
	Alive  string          `json:"alive,omitempty"` // a broker group whose original runs; then nothing was restored
}

// PromotedGroup is one broker group of a promotion.
type PromotedGroup struct {
	Source
	Node       string    `json:"node"`                // that reads the backup
	Restorable time.Time `json:"restorable,omitzero"` // see backup.Entry
	Restored   *Result   `json:"restored,omitempty"`
	// NameServers are those at which the original registers.
	NameServers []string `json:"name_servers"`
}
