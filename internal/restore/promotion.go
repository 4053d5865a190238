package restore

import "time"

// Promotion asks a running node to restore the broker groups that it would bootstrap.
type Promotion struct {
	Selection
	Running  []string `json:"running,omitempty"` // broker groups that need no restore
	TakeOver bool     `json:"take_over,omitempty"`
	DryRun   bool     `json:"dry_run,omitempty"` // change nothing, and also check the broker groups of other nodes

	// Release 0.8 refuses a request that has one of these.
	Absent []string `json:"absent,omitempty"` // nodes without which a majority of the members may begin
	// SetAside has the lineages, by broker group, that a dry run returned in Promoted.Fenced. The node then only sets that
	// data aside.
	SetAside map[string][]string `json:"set_aside,omitempty"`
}

// Promoted is the answer to a Promotion.
type Promoted struct {
	Groups []PromotedGroup `json:"groups"`
	Alive  string          `json:"alive,omitempty"` // a broker group whose original runs; then nothing was restored

	// Fenced has the lineages, by broker group, that must be set aside before the restore. Only a dry run sets it.
	Fenced map[string][]string `json:"fenced,omitempty"`
	// NeedsToken says that the nodes will then have no users, and accept only the admin token.
	NeedsToken bool       `json:"needs_token,omitempty"`
	SetAside   []SetAside `json:"set_aside,omitempty"`
}

// SetAside is where a node keeps the data that a fenced member had.
type SetAside struct {
	Group string `json:"group"`
	Node  string `json:"node"`
	Dir   string `json:"dir"`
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
