package namesrv

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// contactMax bounds protocol.RegisterContactField.
const contactMax = 512

// ticketsMax bounds protocol.ContactsTicketsField.
const ticketsMax = 128

func init() {
	serves(rule{code: protocol.CodeContacts, name: "CONTACTS", class: protocol.Peer, handle: listContacts})
}

// listContacts tells an empty node which broker names are taken, and how to reach the members of its cluster.
func listContacts(s *Server, r *remoting.Request) (*remoting.Command, error) {
	text, _ := r.Ext.Get(protocol.ContactsTicketsField)
	var tickets []identity.Ticket
	for ticket := range strings.FieldsSeq(text) {
		if tickets = append(tickets, identity.Ticket(ticket)); len(tickets) > ticketsMax {
			return nil, fmt.Errorf("%s has more than %d entries", protocol.ContactsTicketsField, ticketsMax)
		}
	}
	s.mu.RLock()
	groups := s.mu.table.contacts(tickets)
	s.mu.RUnlock()
	body, err := json.Marshal(groups)
	return &remoting.Command{Body: body}, err
}

func (t *table) contacts(tickets []identity.Ticket) map[string]protocol.GroupContacts {
	groups := map[string]protocol.GroupContacts{}
	for name, g := range t.groups {
		listed := protocol.GroupContacts{Running: len(g.members) > 0, RequiresLogin: g.claim.RequiresLogin}
		for _, m := range g.members {
			if m.contact != "" && slices.ContainsFunc(tickets, m.ticket.Matches) {
				listed.Contacts = append(listed.Contacts, m.contact)
			}
		}
		groups[name] = listed
	}
	return groups
}
