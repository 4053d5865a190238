package command

import (
	"fmt"
	"os"
	"os/user"

	"github.com/spf13/cobra"
)

// CheckOwner refuses to write into dir as root if it is the service user's, who could not read then what root has
// written.
func CheckOwner(cmd *cobra.Command, dir string) error {
	st, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return nil // who may not write there is told so
	}
	uid, ok := ownerOf(st)
	if !ok || uid == 0 {
		return nil
	}
	name := fmt.Sprintf("'#%d'", uid)
	if u, err := user.LookupId(fmt.Sprint(uid)); err == nil {
		name = u.Username
	}
	return Usagef("%s belongs to %s, who could not start the node if root changed it; nothing was changed\nrun the command as that user: sudo -u %s %s …", dir, name, name, cmd.CommandPath())
}

// IsOwnedBy reports whether the user with that id owns a file.
func IsOwnedBy(info os.FileInfo, uid int) bool {
	owner, known := ownerOf(info)
	return known && int(owner) == uid
}
