package vfs

// Scaled is a file system for simulations, which write too little to outgrow the initial file sizes of production.
// Stores on it start with smaller files.
type Scaled struct {
	FS
	InitialFileBytes int64 // replaces the size of a store's first preallocated files
}

// InitialFileBytes returns the size that a Scaled file system sets, or 0 for any other. It looks through wrappers that
// have an Unwrap method.
func InitialFileBytes(fsys FS) int64 {
	switch f := fsys.(type) {
	case Scaled:
		return f.InitialFileBytes
	case interface{ Unwrap() FS }:
		return InitialFileBytes(f.Unwrap())
	}
	return 0
}
