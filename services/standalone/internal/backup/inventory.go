package backup

import (
	"crypto/subtle"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"slices"
	"sync"

	"lukechampine.com/blake3"
)

// fileID is a hash of a file's name.
type fileID [16]byte

func idOf(name string) fileID {
	sum := blake3.Sum256([]byte(name))
	return fileID(sum[:])
}

// rank orders files for verification, independently of their kind and age.
func (id fileID) rank() uint64 { return binary.BigEndian.Uint64(id[:]) }

// fileFlags holds what a run knows about a file.
type fileFlags uint8

const (
	// present means that the file exists, and is not known to be damaged.
	present fileFlags = 1 << iota
	// needed means that a backup, or the run in progress, refers to the file.
	needed
	// reported means that the ledger has the file as damaged or missing.
	reported
)

// inventory tracks the blocks, manifests and row files of a repository. It is filled from a listing,
// because one request for each file would be slow and costly. It is safe for concurrent use.
type inventory struct {
	mu    sync.Mutex
	flags map[fileID]fileFlags // guarded by mu
	// damaged holds the read error of each damaged file, by name. Guarded by mu.
	damaged map[string]error
}

func (v *inventory) is(name string, f fileFlags) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.flags[idOf(name)]&f != 0
}

// set adds a flag to a file, and reports whether the flag is new.
func (v *inventory) set(name string, f fileFlags) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	id := idOf(name)
	was := v.flags[id]
	v.flags[id] |= f
	if f == present {
		delete(v.damaged, name)
	}
	return was&f == 0
}

// drop records that a file was deleted or, with an error, that it is damaged. It reports whether the
// file counted as present.
func (v *inventory) drop(name string, damage error) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	id := idOf(name)
	was := v.flags[id]
	v.flags[id] &^= present
	delete(v.damaged, name)
	if damage != nil {
		v.damaged[name] = damage
		v.flags[id] |= reported
	}
	return was&present != 0
}

// damage returns the errors of the damaged files.
func (v *inventory) damage() map[string]error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return maps.Clone(v.damaged)
}

func (v *inventory) clearNeeded() {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id := range v.flags {
		v.flags[id] &^= needed
	}
}

// ranks returns the sorted ranks of the present files.
func (v *inventory) ranks() (ranks []uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, f := range v.flags {
		if f&present != 0 {
			ranks = append(ranks, id.rank())
		}
	}
	slices.Sort(ranks)
	return ranks
}

// digest identifies the set of present files, and counts them.
func (v *inventory) digest() (_ string, files int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	var sum fileID
	for id, f := range v.flags {
		if f&present != 0 {
			subtle.XORBytes(sum[:], sum[:], id[:])
			files++
		}
	}
	return hex.EncodeToString(sum[:]), files
}
