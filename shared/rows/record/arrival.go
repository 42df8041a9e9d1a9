package record

import "time"

// maxSerialLead is how far a serial from the clock of another gateway may be ahead of the present.
const maxSerialLead = 15 * time.Minute

// ArrivalMicros returns when the version was committed in this store, by the store's own clock.
//
// A serial is not always that time: the sender of a replica chooses it, and every later version of
// the object gets a higher one. Such versions have the attribute Arrived. Releases up to 1.2 set it
// only on the replica, so the modification time has to date their later versions.
func (h *ObjectHead) ArrivalMicros(now time.Time) uint64 {
	switch {
	case h.Arrived != 0:
		return h.Arrived
	case int64(h.Serial) > now.Add(maxSerialLead).UnixMicro():
		return uint64(max(h.Modified.UnixMicro(), 1))
	}
	return h.WrittenMicros()
}

// OriginMicros returns when the version was first written in any store. That is never later than
// its arrival.
func (h *ObjectHead) OriginMicros(now time.Time) uint64 {
	return min(h.WrittenMicros(), h.ArrivalMicros(now))
}

// HistoryMicros returns the time from which the version belongs to its bucket's history.
func (h *ObjectHead) HistoryMicros(now time.Time) uint64 {
	if h.ByArrival {
		return h.ArrivalMicros(now)
	}
	return h.OriginMicros(now)
}
