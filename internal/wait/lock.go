package wait

// Lock is a mutex that may be held during disk or network I/O. Waiting for a sync.Mutex stops virtual time
// (testing/synctest), so its holder would never get its answer. It is not for short sections.
type Lock chan struct{}

func NewLock() Lock { return make(Lock, 1) }

func (l Lock) Lock()   { l <- struct{}{} }
func (l Lock) Unlock() { <-l }
