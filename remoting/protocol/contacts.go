package protocol

import "github.com/raftmq/raftmq/internal/reqcode"

const (
	// RegisterContactField, in 103, says how other nodes reach the sender. A NameServer does not interpret it.
	RegisterContactField = "raftmqContact"
	// CodeContacts asks a raftmq NameServer for a JSON object with the GroupContacts of each broker group that it
	// remembers. The request is signed like a registration.
	CodeContacts int32 = reqcode.Contacts
	// ContactsTicketsField, in CodeContacts, has the tickets of the sender's Raft secrets, separated by spaces.
	ContactsTicketsField = "tickets"
)

// GroupContacts is what a NameServer tells an empty node about a broker group.
type GroupContacts struct {
	Running       bool     `json:"running,omitempty"`
	RequiresLogin bool     `json:"requiresLogin,omitempty"`
	Contacts      []string `json:"contacts,omitempty"` // the addresses of the members that have registered with one of the tickets
}
