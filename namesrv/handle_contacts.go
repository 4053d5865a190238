package namesrv

import (
	"encoding/json"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// contactMax bounds protocol.RegisterContactField.
const contactMax = 512

func init() {
	serves(rule{code: protocol.CodeContacts, name: "CONTACTS", class: protocol.Peer, handle: listContacts})
}

// listContacts tells an empty node which broker names are taken, and how to reach the members of its cluster.
func listContacts(s *Server, r *remoting.Request) (*remoting.Command, error) {
	cluster, _ := r.Ext.Get("clusterName")
	groups := map[string][]string{}
	s.mu.RLock()
	for name, g := range s.mu.table.groups {
		var contacts []string
		for _, m := range g.members {
			if m.contact != "" && g.cluster == cluster {
				contacts = append(contacts, m.contact)
			}
		}
		if len(g.members) > 0 {
			groups[name] = contacts
		}
	}
	s.mu.RUnlock()
	body, err := json.Marshal(groups)
	return &remoting.Command{Body: body}, err
}
