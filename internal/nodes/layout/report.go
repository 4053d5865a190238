package layout

import (
	"time"

	"github.com/raftmq/raftmq/internal/identity"
)

// DownAfter is for how long a node must be silent to count as down.
const DownAfter = 15 * time.Second

// Report is what a node sends to the catalog's leader. It has either a Step, which is answered at once, or the node's
// state, which is a long poll.
type Report struct {
	Node string `json:"node"`
	// Cluster and NodeID are those in the node's directory.
	Cluster identity.ClusterID `json:"cluster,omitempty"`
	NodeID  string             `json:"nodeID,omitempty"`
	Started int64              `json:"started,omitempty"` // when its process did, in Unix nanoseconds
	// Duplicate says that the process knows of another one under its name, which has the better right to it.
	Duplicate bool `json:"duplicate,omitempty"`
	// ID and Version are those of the layout that the node has.
	ID      string `json:"id,omitempty"`
	Version uint64 `json:"version,omitempty"`

	Step    *Step    `json:"step,omitempty"`
	Command *Command `json:"command,omitempty"` // a change of one member; it comes with an empty Step
	// Resend asks for the layout whatever its version: an earlier release drops from its copy what it does not know.
	Resend bool `json:"resend,omitempty"`

	// Applied is the version up to which the node has stopped and deleted its removed members.
	Applied uint64         `json:"applied,omitempty"`
	Members []MemberReport `json:"members,omitempty"`
	Problem string         `json:"problem,omitempty"` // why the node cannot follow the layout
	Room    *int64         `json:"room,omitempty"`    // bytes that its disk can take of new members; nil if unknown
	// A node sends what its cluster file says if it has a member of the catalog group, or one that its layout lacks.
	// Every node sends its cached layout if the catalog has none.
	File   *Layout `json:"file,omitempty"`
	Cached *Layout `json:"cached,omitempty"`
	// Restored has the lineages, by broker group, of restored directories for which the node has no member.
	Restored map[string]string `json:"restored,omitempty"`
	// Own may be missing from an earlier release once the layout has it.
	Own *Registration `json:"own,omitempty"`
}

// MemberReport is the state of one member.
type MemberReport struct {
	Group    string   `json:"group"`
	Problem  string   `json:"problem,omitempty"`
	Instance string   `json:"instance,omitempty"` // its id in Raft, if it runs
	Lineage  string   `json:"lineage,omitempty"`  // "" while it is empty
	LogStart int64    `json:"logStart,omitempty"`
	LogEnd   int64    `json:"logEnd,omitempty"`
	Drained  uint64   `json:"drained,omitempty"` // the move for which its clients have left
	Term     uint64   `json:"term,omitempty"`    // this and the rest only if it leads
	Level    uint32   `json:"level,omitempty"`
	Voters   []string `json:"voters,omitempty"`
	Peers    []Peer   `json:"peers,omitempty"`
	// The disk space for a further member, and for one of a new broker group with the same settings.
	MemberBytes int64 `json:"memberBytes,omitempty"`
	EmptyBytes  int64 `json:"emptyBytes,omitempty"`
}

func (r MemberReport) isEmpty() bool { return r.Instance != "" && r.Lineage == "" }

// Peer is a member as Raft lists it. A node whose disk was wiped has two until it is repaired.
type Peer struct {
	Node     string `json:"node"`
	Instance string `json:"instance"`
	Voter    bool   `json:"voter,omitempty"`
}

// StepKey returns the key of a move in Observed.Steps.
func (m Move) StepKey() string {
	if m.From == "" {
		return m.Group + "/" + m.To
	}
	return m.Group
}

// Step is the result of a leader's last attempt at a phase of a move.
type Step struct {
	Move    Move   `json:"move"`
	Done    bool   `json:"done,omitempty"`
	Waiting string `json:"waiting,omitempty"`
	Lineage string `json:"lineage,omitempty"` // the lineage of the leader's log
	// NoMajority means that too few voters answer for a change of the members. A draining member does not count.
	NoMajority bool `json:"noMajority,omitempty"`
}

// Answer is the response to a Report.
type Answer struct {
	Stored bool    `json:"stored,omitempty"` // the catalog has a layout
	Layout *Layout `json:"layout,omitempty"` // nil if the node has it
	// Refused says why the node has no place in this cluster. Only Final may be set beside it.
	Refused string `json:"refused,omitempty"`
	// Final makes the process set Report.Duplicate from now on.
	Final bool `json:"final,omitempty"`
}

// Observed is what the catalog's leader knows about the cluster.
type Observed struct {
	Reports map[string]*Report // by node, of those that have reported within DownAfter
	// Complete is true once the leader has led for DownAfter. Before that, a node without a report may be running.
	Complete bool
	Steps    map[string]Step // by Move.StepKey
	Retired  map[string]bool // has a key for each broker group that follows the catalog

	Heard      bool // the running nodes have had the time to find this leader
	Reconciles bool // the catalog group is at ReconcileLevel
	Cluster    identity.ClusterID
	Origin     identity.Origin // the origin of the catalog group's lineage
	Node       string          // the leader's
	File       *Layout         // what the leader's cluster file says; nil until its node has reported

	AccessControl bool              // authentication is on
	Refused       map[string]string // by node, why a process of that name was refused within DownAfter
	Floating      bool              // the Host of a node is its floating address
}

func (o *Observed) isUp(node string) bool { return o.Reports[node] != nil }

func (o *Observed) problem(node string) string {
	if r := o.Reports[node]; r != nil {
		return r.Problem
	}
	return ""
}

// member returns the report of a member, or an empty one.
func (o *Observed) member(node, group string) MemberReport {
	if r := o.Reports[node]; r != nil {
		if m := find(r.Members, func(m *MemberReport) bool { return m.Group == group }); m != nil {
			return *m
		}
	}
	return MemberReport{}
}

// leader returns the report of a broker group's leader. Its Term is 0 if there is none.
func (o *Observed) leader(g *Group) MemberReport {
	_, leader := o.leaderOn(g)
	return leader
}

// leaderOn is leader with its node. The newest history counts, and within that the highest term.
func (o *Observed) leaderOn(g *Group) (node string, leader MemberReport) {
	consider := func(name string) {
		r := o.member(name, g.Name)
		isSuperseded := r.Lineage != "" && supersedes(leader.Lineage, r.Lineage)
		if r.Term == 0 || g.IsOutdated(r.Lineage) || isSuperseded {
			return
		}
		if r.Term > leader.Term || supersedes(r.Lineage, leader.Lineage) {
			node, leader = name, r
		}
	}
	for _, m := range g.Members {
		if m.Removed == 0 {
			consider(m.Node)
		}
	}
	if node == "" && o.Reconciles { // it may be a member that the layout does not have yet
		for name := range o.Reports {
			lineage := o.member(name, g.Name).Lineage
			mayBeFirst := g.Provisional && identity.ParseLineage(lineage).Origin() != identity.Copied // a copy may report here
			if g.Member(name) == nil && (mayBeFirst || g.Lineage == lineage) {
				consider(name)
			}
		}
	}
	return node, leader
}

// step returns the last attempt at the current phase of a move.
func (o *Observed) step(m Move) Step {
	if s := o.Steps[m.StepKey()]; s.Move == m {
		return s
	}
	return Step{}
}
