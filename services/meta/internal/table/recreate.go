package table

import (
	"time"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
)

// RecreateLostRecords rewrites the few records that are needed to open a Table, if corruption has
// destroyed them. The new values are conservative. If the lowest accepted tag (low mark) or the
// upper bound on Paxos promises is too high, the node only refuses more requests. A layout epoch
// that is too low is raised again before the node serves. Digests and counters are treated as never
// written until they are recomputed.
//
// If a clock was ahead, a lost mark or bound may have been in the future. Its new value is then too low,
// and the node may accept tags that it had refused.
func RecreateLostRecords(store kv.Store, d record.Division, holdings []record.Holding, now time.Time) error {
	low := record.EncodeTag(register.Tag{Time: now.UnixMicro()})
	wanted := map[string][]byte{
		string(record.BitsKey()):    record.EncodeDivision(d),
		string(record.EpochKey()):   record.EncodeEpoch(0),
		string(record.MembersKey()): record.EncodeMembers(holdings),
		string(record.PromiseKey()): record.EncodeNumber(uint64(now.Add(promiseAhead + promiseSpan).UnixMicro())),
		// The node never made more than one change per microsecond, so the current time in microseconds
		// exceeds every earlier change number.
		string(record.NumberKey()): record.EncodeNumber(uint64(now.UnixMicro())),
	}

	for slice := range uint16(1) << record.SliceBits {
		for _, bits := range [...]uint8{d.Born, d.Bits} {
			wanted[string(record.LowKey(d.Name(slice, bits)))] = low
		}
	}

	var lost kv.Batch
	err := store.View(func(r kv.Reader) error {
		for key, value := range wanted {
			_, _, err := r.Get([]byte(key))
			if fault.Is(err, fault.Corrupt) {
				lost.Set([]byte(key), value)
			} else if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || len(lost.Ops()) == 0 {
		return err
	}
	return store.Commit(&lost)
}
