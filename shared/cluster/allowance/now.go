package allowance

import "time"

// Sends is how many bits a second may leave at a time; nil: as many as there are.
func (l Line) Sends(now time.Time) *int64 { return l.Send.at(l.clock(now)) }
