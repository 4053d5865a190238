package broker

import (
	"maps"
	"strings"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// credentialErrors returns Status.CredentialErrors. NameServers check the secret with every heartbeat.
func (m *member) credentialErrors() map[string]string {
	all := m.registrar.NameServers()
	maps.DeleteFunc(all, func(_, result string) bool {
		return !strings.Contains(result, protocol.ErrSignature.Error()) && !strings.Contains(result, protocol.ErrUnsigned.Error())
	})
	if maps.Copy(all, m.node.GuestErrors()); len(all) == 0 {
		return nil
	}
	return all
}
