package register

import "sync"

// released holds zeroed coordinators. A coordinator is the largest allocation of a read.
var released = sync.Pool{New: func() any { return new(Coordinator) }}

// Release lets a later read reuse the coordinator's memory. Its Result stays valid, but the requests of
// its effects do not. Calling Release is optional.
func (c *Coordinator) Release() {
	*c = Coordinator{}
	released.Put(c)
}
