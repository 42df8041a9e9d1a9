package index

import (
	"encoding/binary"

	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// markHighest is the highest number that was ever given to a data directory.
const markHighest = "directories"

func directoryKey(s volume.Slot) []byte {
	return key(keyDirectory, binary.BigEndian.AppendUint16(nil, uint16(s)))
}

// setter is a kv.Tx or kv.Batch.
type setter interface {
	Set(key, value []byte)
	Delete(key []byte)
}

// SetDirectory remembers a further data directory and where it is.
func SetDirectory(tx setter, s volume.Slot, path string) {
	tx.Set(directoryKey(s), append([]byte{formatVersion}, path...))
}

// SetHighest remembers the highest number that was given to a directory.
func SetHighest(tx setter, s volume.Slot) {
	SetMark(tx, markHighest, binary.BigEndian.AppendUint16(nil, uint16(s)))
}

// Directories reads the further data directories, with what lives in them, and
// the highest number that was ever given.
func Directories(r kv.Reader) (known []volume.Known, highest volume.Slot, err error) {
	v, found, err := Mark(r, markHighest)
	if err != nil {
		return nil, 0, err
	}
	if found {
		if len(v) != 2 {
			return nil, 0, fault.New(fault.Corrupt, "index: mark %s of %d bytes", markHighest, len(v))
		}
		highest = volume.Slot(binary.BigEndian.Uint16(v))
	}
	usage, err := Segments(r)
	if err != nil {
		return nil, 0, err
	}
	live := make(map[volume.Slot]int64)
	for id, u := range usage {
		live[volume.SlotOf(id)] += u.LiveBlocks
	}
	it := r.Iterate([]byte{keyDirectory})
	defer it.Close()
	for it.Next() {
		k := it.Key()
		v, err := it.Value()
		if err == nil {
			err = checkValue("data directory", v, 1)
		}
		if err != nil {
			return nil, 0, err
		}
		if len(k) != 3 {
			return nil, 0, fault.New(fault.Corrupt, "index: key of a data directory of %d bytes", len(k))
		}
		slot := volume.Slot(binary.BigEndian.Uint16(k[1:]))
		known = append(known, volume.Known{Slot: slot, Path: string(v[1:]), LiveBlocks: live[slot]})
	}
	return known, highest, it.Err()
}

// Reference is that of an owner to a block.
type Reference struct {
	Hash  object.Hash
	Owner OwnerID
}

// markDetached lists the directories that left the configuration, and whose blocks the index still
// knows completely.
const markDetached = "directories.detached"

// DetachDirectory records that a directory is no longer in use. The entries of its segments and
// blocks stay, and are valid again if the directory returns.
func DetachDirectory(tx *kv.Tx, s volume.Slot) error {
	list, _, err := Mark(tx, markDetached)
	tx.Delete(directoryKey(s))
	SetMark(tx, markDetached, binary.BigEndian.AppendUint16(list, uint16(s)))
	return err
}

// Detached returns the directories that DetachDirectory has recorded.
func Detached(r kv.Reader) (slots []volume.Slot, err error) {
	list, _, err := Mark(r, markDetached)
	for ; len(list) >= 2; list = list[2:] {
		slots = append(slots, volume.Slot(binary.BigEndian.Uint16(list)))
	}
	return slots, err
}

// SetDetached replaces that list.
func SetDetached(tx setter, slots []volume.Slot) {
	var list []byte
	for _, s := range slots {
		list = binary.BigEndian.AppendUint16(list, uint16(s))
	}
	SetMark(tx, markDetached, list)
}
