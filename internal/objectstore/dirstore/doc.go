// Package dirstore is an object store in a directory, which may be on NFS. Each object is a file.
//
// # Flow
//
// A write fills and syncs a temporary file in the root directory, gives it its name by rename or, if it must be new, by
// a hard link, and syncs the directories. A link is atomic on NFS too. Directories below the root are created by writes
// and removed when they become empty.
//
// # Invariants
//
//  1. The store never creates its root. If the root is missing, as it is below a mount point without its file system,
//     every call fails: none reports a missing object or an empty listing, and none writes to the disk underneath.
//  2. A write or deletion that has succeeded survives a power cut.
//
// # Concurrency
//
// Several processes and machines may share the directory. A file system call cannot be interrupted, so each request
// runs in a goroutine that the caller abandons when its context ends. At most requestsMax of them exist.
package dirstore
