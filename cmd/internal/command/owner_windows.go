package command

import "io/fs"

// ownerOf knows no owner. None is needed: a new file inherits the access control list of its directory, whoever writes
// it.
func ownerOf(fs.FileInfo) (uid uint32, known bool) { return 0, false }

// BelongsToRoot reports whether both the owner and the group of a file are root.
func BelongsToRoot(fs.FileInfo) bool { return false }
