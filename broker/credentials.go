package broker

import "maps"

// credentialErrors returns Status.CredentialErrors.
func (m *member) credentialErrors() map[string]string {
	all := m.registrar.CredentialErrors()
	maps.Copy(all, m.node.GuestErrors())
	if len(all) == 0 {
		return nil
	}
	return all
}
