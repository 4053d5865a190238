package catalogserver

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// KindOperation is the kind of the records whose value is a placement.Operation.
const KindOperation = "operation"

// OpOperate records the intent in Body, a placement.Operation.
const OpOperate Op = "operate"

const (
	// resizesMax bounds the resizes in progress, each of which costs the leader a few requests a second.
	resizesMax = 1000
	// outcomeTime is how long the record of an operation outlives it.
	outcomeTime = time.Hour
	// reasonBytesMax bounds Operation.Reason, which may list thousands of consumer groups.
	reasonBytesMax = 8 << 10
)

func operationKey(subject placement.Subject) state.CatalogKey {
	if subject.Topic != "" {
		return state.CatalogKey{Kind: KindOperation, Name: "resize/" + subject.Topic}
	}
	return state.CatalogKey{Kind: KindOperation, Name: "retire/" + subject.Group}
}

func decodeOperation(rec *state.CatalogRecord) *placement.Operation {
	if rec == nil {
		return nil
	}
	var op placement.Operation
	_ = json.Unmarshal([]byte(rec.Value), &op) // a broker has encoded it
	return &op
}

// OperationOf returns the last operation of a subject, or nil.
func OperationOf(table state.CatalogTable, subject placement.Subject) *placement.Operation {
	return decodeOperation(table.Get(operationKey(subject)))
}

// Operations returns the operations in the catalog or a copy, in no order.
func Operations(table state.CatalogTable) (all []*placement.Operation) {
	for _, rec := range table.Records(KindOperation) {
		all = append(all, decodeOperation(rec))
	}
	return all
}

// recordsOf returns what stores op.
func recordsOf(op *placement.Operation) []*state.CatalogRecord {
	if !op.InProgress() {
		op.Ended = time.Now()
	}
	value, _ := json.Marshal(op) // plain structs always encode
	return []*state.CatalogRecord{{CatalogKey: operationKey(op.Subject), Value: string(value)}}
}

// Holders returns the broker groups, except retired ones, in which the catalog in s has a topic.
func Holders(s *state.State, topic string) []string {
	return slices.Sorted(maps.Keys(placements{state: s}.topicRecords(topic)))
}

// newestPlacement returns the fixed layout of a topic, and its resize or nil.
func (s placements) newestPlacement(topic string) (fixed string, resize *placement.Resize) {
	var newest int64
	for _, rec := range s.topicRecords(topic) {
		attributes := decodeTopic(rec).Attributes
		if version, layout := topicattr.SplitLayout(attributes[topicattr.AttributeLayout]); version > newest {
			newest = version
			fixed = layout
			resize = nil
			_ = json.Unmarshal([]byte(attributes[topicattr.AttributeResize]), &resize) // "" leaves it nil
		}
	}
	return fixed, resize
}

// planIntent returns the records for an OpOperate.
func (s *Server) planIntent(req *Request) ([]*state.CatalogRecord, error) {
	op, plans := decodeOperation(&state.CatalogRecord{Value: string(req.Body)}), placements{s.state, s.group}
	op.Lineage, op.Wait = s.node.Lineage(), placement.Wait{}
	switch old := OperationOf(s.state.Catalog(), op.Subject); {
	case old != nil && old.ID == op.ID:
		return nil, nil
	case op.Topic == "":
		return plans.planRetirement(op)
	case op.Cancel:
		return cancelResize(op, old), nil
	default:
		return plans.planResize(op, old)
	}
}

func cancelResize(op, old *placement.Operation) []*state.CatalogRecord {
	if !old.InProgress() {
		return nil
	}
	if op.To, op.Begun, op.Reason = old.To, old.Begun, old.Reason; !op.Begun {
		op.Outcome = placement.Cancelled
	}
	return recordsOf(op)
}

func (s placements) planResize(op, old *placement.Operation) ([]*state.CatalogRecord, error) {
	for group := range op.To {
		if s.state.Catalog().Get(BrokerGroupKey(group)) == nil {
			return nil, invalid("broker group %.64s does not follow the cluster catalog", group)
		}
	}

	fixed, resize := s.newestPlacement(op.Topic)
	if resize != nil && !old.InProgress() {
		old = orphan(op.Topic, resize)
	}
	switch {
	case old.InProgress() && (old.Cancel || old.To.String() != op.To.String()):
		return nil, invalid("%s", placement.RemarkOtherResize(old.Intent))
	case old.InProgress():
		op.Begun = old.Begun
	case op.Begun && fixed == op.To.String(): // the resize that it was to continue has ended
		op.Outcome = placement.Done
	case op.Begun:
		op.Outcome = placement.Cancelled
	}

	if old != nil || len(s.state.Catalog().Records(KindOperation)) < resizesMax {
		return recordsOf(op), nil
	}
	ended := slices.DeleteFunc(Operations(s.state.Catalog()), (*placement.Operation).InProgress)
	if len(ended) == 0 {
		return nil, invalid("%d resizes are in progress; wait for one of them", resizesMax)
	}
	oldest := slices.MinFunc(ended, func(a, b *placement.Operation) int { return a.Ended.Compare(b.Ended) })
	return append(recordsOf(op), tombstone(operationKey(oldest.Subject))), nil
}

// orphan returns the operation for a resize that a command has begun by itself. It has no consent, and no time limit.
func orphan(topic string, resize *placement.Resize) *placement.Operation {
	intent := placement.Intent{
		Subject: placement.Subject{Topic: topic},
		To:      resize.To,
		Cancel:  resize.Phase == placement.Reverting,
	}
	return &placement.Operation{Intent: intent, ID: rand.Text(), Begun: true}
}

func (s placements) planRetirement(op *placement.Operation) ([]*state.CatalogRecord, error) {
	now := s.stateOf(op.Group)
	change := &placement.StateChange{Group: op.Group, To: placement.Retired, Force: true}
	if op.Cancel {
		change.To = placement.Active
	}
	records, err := s.planState(&Request{StateChange: change}) // refuses what can never be done
	switch op.Begun = now != placement.Active; {
	case err != nil:
		return nil, err
	case !op.Begun && !s.knows(op.Group):
		return nil, invalid("the cluster catalog has no broker group %.64s", op.Group)
	case op.Cancel:
		op.Outcome = placement.Cancelled
		return append(records, recordsOf(op)...), nil
	case now == placement.Retired:
		op.Outcome = placement.Done
	}
	return recordsOf(op), nil
}

// stepOf returns the operation in progress, or nil. It refuses a step that was taken for an intent which no longer
// holds.
func (s placements) stepOf(subject placement.Subject, id string) (*placement.Operation, error) {
	op := OperationOf(s.state.Catalog(), subject)
	switch {
	case id != "" && (!op.InProgress() || op.ID != id):
		return nil, invalid("%s was cancelled or changed", subject)
	case !op.InProgress():
		return nil, nil
	}
	return op, nil
}

// planResizeStep returns the records of planPlacement and the update of the topic's operation, regardless of who sent
// the request.
func (s placements) planResizeStep(req *Request) ([]*state.CatalogRecord, error) {
	p := req.Placement
	op, err := s.stepOf(placement.Subject{Topic: p.Topic.Name}, p.Operation)
	if err != nil {
		return nil, err
	}
	records, err := s.planPlacement(req)
	if err != nil || op == nil {
		return records, err
	}
	switch _, before := s.newestPlacement(p.Topic.Name); {
	case p.Resize != nil && p.Resize.To.String() == op.To.String():
		op.Begun, op.Cancel = true, op.Cancel || p.Resize.Phase == placement.Reverting
	case p.Resize != nil:
		return nil, invalid("%s", placement.RemarkOtherResize(op.Intent))
	case before != nil && before.Phase == placement.Switching:
		op.Outcome = placement.Done
	case before != nil:
		op.Outcome = placement.Cancelled
	}
	records = append(records, recordsOf(op)...)
	if _, rest := NextBatch(records); len(rest) > 0 {
		return nil, invalid("%d broker groups are too many for the layout of one topic", len(p.Groups))
	}
	return records, nil
}

// planRetirementStep returns the records of planState and the update of the broker group's operation, regardless of who
// sent the request.
func (s placements) planRetirementStep(req *Request) ([]*state.CatalogRecord, error) {
	change := req.StateChange
	op, err := s.stepOf(placement.Subject{Group: change.Group}, change.Operation)
	if err != nil {
		return nil, err
	}
	records, err := s.planState(req)
	if err != nil || op == nil {
		return records, err
	}
	switch op.Begun = true; change.To {
	case placement.Active:
		op.Outcome = placement.Cancelled
	case placement.Retired:
		op.Outcome = placement.Done
	}
	return append(records, recordsOf(op)...), nil
}

// amend writes the records that plan returns, for the leader itself. It waits for no other change if there are none.
func (s *Server) amend(plan func() []*state.CatalogRecord) error {
	if len(plan()) == 0 {
		return nil
	}
	select {
	case s.writing <- struct{}{}:
		defer func() { <-s.writing }()
	case <-s.term.Done():
		return errNotLeader
	}
	if s.Epoch() == "" {
		return errBusy
	}
	return s.store(s.state.Catalog().Position(), plan())
}

// RecordWait stores how long an operation has waited, unless it has changed since it was driven.
func (s *Server) RecordWait(driven *placement.Operation, w placement.Wait) error {
	return s.amend(func() []*state.CatalogRecord {
		op := OperationOf(s.state.Catalog(), driven.Subject)
		if !op.InProgress() || op.ID != driven.ID || s.state.FeatureLevel() < state.LevelHardening {
			return nil
		}
		op.Wait = w
		return recordsOf(op)
	})
}

// Conclude records what Drive has returned for an operation, unless that has changed since. A resize that is given up
// after it has begun is cancelled.
func (s *Server) Conclude(driven *placement.Operation, result error) error {
	return s.amend(func() []*state.CatalogRecord {
		op := OperationOf(s.state.Catalog(), driven.Subject)
		hasChanged := !op.InProgress() || op.ID != driven.ID || op.Cancel
		switch {
		case hasChanged || (op.Begun && result == nil):
			return nil // only its last step ends it
		case result == nil:
			op.Outcome = placement.Done
			return recordsOf(op)
		case op.Begun && op.Topic != "":
			op.Cancel, op.Wait = true, placement.Wait{}
		default:
			op.Outcome = placement.Cancelled
		}
		op.Reason = rpc.TruncateTo(result.Error(), reasonBytesMax)
		return recordsOf(op)
	})
}

// Tidy brings the operations in line with the rest of the catalog. since is what the last call has returned, or zero.
//
//   - An intent from before a restore or a recovery is dropped, because it may have been cancelled in the lost history.
//   - A resize without an operation gets one, since it stops the topic. A retirement does not: it cannot be undone.
//   - The resize of a topic that is gone ends, and old outcomes are deleted.
func (s *Server) Tidy(since state.CatalogPosition) (state.CatalogPosition, error) {
	catalog, plans := s.state.Catalog(), placements{s.state, s.group}
	if p := catalog.Position(); p.Epoch != since.Epoch || p.Lineage != since.Lineage {
		since.Revision = 0
	}
	now, changes := catalog.Changes(since.Revision)
	subjects := map[placement.Subject]bool{}
	for _, rec := range changes {
		if rec.Kind == KindTopic && strings.Contains(rec.Value, topicattr.AttributeResize) {
			subjects[placement.Subject{Topic: rec.Name}] = true
		}
	}
	for _, op := range Operations(catalog) {
		if (op.InProgress() && len(changes) > 0) || isExpired(op) {
			subjects[op.Subject] = true
		}
	}
	err := s.amend(func() (records []*state.CatalogRecord) {
		for subject := range subjects {
			records = append(records, plans.tidy(subject, s.node.Lineage())...)
		}
		return records
	})
	if err != nil {
		return since, err
	}
	return now, nil
}

func isExpired(op *placement.Operation) bool {
	return op != nil && !op.InProgress() && time.Since(op.Ended) > outcomeTime
}

func (s placements) tidy(subject placement.Subject, lineage string) []*state.CatalogRecord {
	op := OperationOf(s.state.Catalog(), subject)
	isStale := op.InProgress() && op.Lineage != lineage
	switch _, resize := s.newestPlacement(subject.Topic); {
	case resize != nil && isStale && op.To.String() == resize.To.String(): // it keeps its time limit, but no consent
		op.ID = rand.Text()
		op.Lineage = lineage
		op.Begun = true
		op.Skip = nil
		op.Wait = placement.Wait{}
	case resize != nil && (isStale || !op.InProgress()):
		op = orphan(subject.Topic, resize)
		op.Lineage = lineage
	case isStale:
		op.Outcome, op.Reason = placement.Cancelled, cmp.Or(op.Reason, "the catalog group was restored, recovered or replaced")
	case op.InProgress() && op.Begun && op.Topic != "" && resize == nil:
		op.Outcome, op.Reason = placement.Cancelled, placement.RemarkTopicGone
	case isExpired(op):
		return []*state.CatalogRecord{tombstone(operationKey(subject))}
	default:
		return nil
	}
	return recordsOf(op)
}
