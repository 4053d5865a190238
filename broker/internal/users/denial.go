package users

import "fmt"

// Denial is the reason why a client may not do something. Reason selects the metric label, and Text is the remark that
// the client gets.
type Denial struct {
	Reason denialReason
	Text   string
}

// Denied reports whether d refuses anything. The zero Denial means "allowed".
func (d Denial) Denied() bool { return d.Text != "" }

type denialReason uint8

// The reasons for a Denial. All but NoRule are failures of authentication.
const (
	noUser       denialReason = iota // the request has no access key
	UnknownUser                      // no user has that name
	DisabledUser                     // the user is disabled
	WrongSecret                      // the signature is not valid
	NoRule                           // the user's ACL rules do not allow the request
)

// DenialNames maps each reason to its metric label.
var DenialNames = [...]string{noUser: "no_user", UnknownUser: "unknown_user", DisabledUser: "disabled_user", WrongSecret: "wrong_secret", NoRule: "no_rule"}

// Unauthenticated returns the Denial for a client that failed authentication, with a formatted explanation.
func Unauthenticated(reason denialReason, format string, args ...any) Denial {
	return Denial{reason, "authentication failed: " + fmt.Sprintf(format, args...)}
}
