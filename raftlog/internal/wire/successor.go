package wire

import (
	"errors"
	"strings"
)

// lineageLabel precedes the listener's lineage at the end of the reason of verdictWrongLineage. Releases before 0.8
// send none, and take it for text.
const lineageLabel = "; this one has lineage "

// lineageError is verdictWrongLineage. The very instance that was dialled gives it, so the two members were in one
// group until a recovery.
type lineageError struct {
	error
	lineage string
}

func (e *lineageError) Unwrap() error { return e.error }

func withLineage(err error, reason string) error {
	_, lineage, _ := strings.Cut(reason, lineageLabel)
	return &lineageError{err, lineage}
}

// reportLineage tells the member if a handshake has failed because the other side has another lineage.
func (n *Network) reportLineage(other challenge, err error) {
	var refused *lineageError
	if errors.As(err, &refused) && n.member.Supersede != nil {
		n.member.Supersede(refused.lineage, "member "+nameOf(other.id))
	}
}
