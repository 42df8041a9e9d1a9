package miniodisks

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// Drive is one of the directories that MinIO was started on.
type Drive struct {
	Name string
	FS   fs.FS
}

// Disks are the remaining drives of a MinIO deployment.
type Disks struct {
	// ID is the deployment id, which is the same on all drives.
	ID   string
	sets []*set
	keys *Keys
	// Missing describes the drives that are absent or unreadable.
	Missing []string
	// Lost describes the erasure sets and pools that cannot be read at all. The objects in a lost set
	// or pool may be missing from listings.
	Lost []string
}

// set is an erasure set: a group of drives over which objects are spread. Each object is in one
// set.
type set struct {
	name   string
	drives []*drive // nil for a missing drive
}

type drive struct {
	Drive
	// healing is set if the drive is a replacement that MinIO has not finished filling.
	healing bool
	// plain is set if the drive has MinIO's old format "fs", without erasure coding.
	plain bool
	// position is the drive's index in its erasure set, counted from 0.
	position int
}

// system is the directory of a drive in which MinIO keeps its internal files.
const system = ".minio.sys"

// format is the content of format.json, which identifies a drive and lists the erasure sets of its
// pool.
type format struct {
	Version, Format, ID string
	XL                  struct {
		Version, This string
		Sets          [][]string
	}
}

// ErrNoDrive means that a directory was never a MinIO drive, or has been emptied.
var ErrNoDrive = errors.New("it is not a MinIO drive: it has no " + system + "/format.json")

func readFormat(on fs.FS) (f format, err error) {
	const largest = 16 << 20
	file, size, err := openFile(on, system+"/format.json")
	if errors.Is(err, fs.ErrNotExist) {
		return f, ErrNoDrive
	}
	if err != nil {
		return f, err
	}
	defer file.Close()

	text, err := readFrom(file, 0, min(size, largest))
	if err != nil {
		return f, err
	}
	if err := json.Unmarshal(text, &f); err != nil {
		return f, fmt.Errorf("its format.json is corrupt: %w", err)
	}

	switch {
	case f.Version == "1" && f.Format == plainFormat:
		f.ID = cmp.Or(f.ID, plainFormat)
		f.XL.This = plainFormat
		f.XL.Sets = [][]string{{plainFormat}}
	case f.Version != "1" || f.Format != "xl" && f.Format != "xl-single" || f.XL.Version != "3":
		return f, fmt.Errorf("its format is not supported: %s %s", f.Format, f.XL.Version)
	}
	return f, nil
}

// Open arranges drives into their pools and erasure sets. At least one drive must be readable.
func Open(drives []Drive, keys *Keys) (*Disks, error) {
	d := &Disks{keys: keys}
	pools := map[string][]*set{} // by the id of the pool's first drive
	var refused error
	first := ""
	for _, given := range drives {
		f, err := readFormat(given.FS)
		if err != nil {
			refused = errors.Join(refused, fmt.Errorf("%s: %w", given.Name, err))
			continue
		}
		if d.ID != "" && f.ID != d.ID {
			return nil, fmt.Errorf("%s belongs to a different MinIO deployment than %s", given.Name, first)
		}

		d.ID = f.ID
		first = cmp.Or(first, given.Name)
		if len(f.XL.Sets) == 0 || len(f.XL.Sets[0]) == 0 {
			return nil, fmt.Errorf("%s: its format.json names no drives", given.Name)
		}

		pool, ok := pools[f.XL.Sets[0][0]]
		if !ok {
			pool = emptyPool(len(pools)+1, f.XL.Sets)
			pools[f.XL.Sets[0][0]] = pool
			d.sets = append(d.sets, pool...)
		}
		if err := assign(pool, f, given); err != nil {
			return nil, err
		}
	}

	if len(d.sets) == 0 {
		return nil, refused
	}
	if refused != nil {
		d.Missing = strings.Split(refused.Error(), "\n")
	}
	d.recordMissing()
	return d, d.countPools(len(pools))
}

func emptyPool(number int, sets [][]string) (pool []*set) {
	for i, ids := range sets {
		pool = append(pool, &set{name: fmt.Sprintf("pool %d, set %d", number, i+1), drives: make([]*drive, len(ids))})
	}
	return pool
}

// assign places a drive in its erasure set, at the position recorded in the drive's format.json.
func assign(pool []*set, f format, given Drive) error {
	for i, ids := range f.XL.Sets {
		at := slices.Index(ids, f.XL.This)
		if at < 0 || i >= len(pool) || at >= len(pool[i].drives) {
			continue
		}
		if there := pool[i].drives[at]; there != nil {
			return fmt.Errorf("%s and %s are the same drive of MinIO, or copies of one", there.Name, given.Name)
		}
		_, err := fs.Stat(given.FS, system+"/buckets/.healing.bin")
		pool[i].drives[at] = &drive{Drive: given, healing: err == nil, plain: f.Format == plainFormat, position: at}
		return nil
	}
	return fmt.Errorf("%s: its format.json does not list this drive", given.Name)
}

// recordMissing adds each incomplete erasure set to d.Missing, or to d.Lost if the set has too few
// drives.
func (d *Disks) recordMissing() {
	for _, s := range d.sets {
		there := countPresent(s.drives)
		switch n := len(s.drives); {
		case there < (n+1)/2:
			d.Lost = append(d.Lost, fmt.Sprintf("%s: %d of its %d drives are present, but objects need at least half of them", s.name, there, n))
		case there < n:
			d.Missing = append(d.Missing, fmt.Sprintf("%s: %d of its %d drives are missing", s.name, n-there, n))
		}
	}
}

// countPools checks whether the deployment had more pools than were given, and records the missing
// pools in d.Lost.
func (d *Disks) countPools(given int) error {
	text, err := d.file("pool.bin")
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the MinIO release had no pools, or never wrote the file
	}
	if err != nil {
		d.Lost = append(d.Lost, "the list of pools cannot be read, so that there may be more of them: "+err.Error())
		return nil //nolint:nilerr // it is told
	}

	const header = 4
	if len(text) < header {
		return errors.New("the list of pools is corrupt")
	}

	p := decoder{rest: text[header:]}
	pools := []string(nil)
	p.fields(func(name string) {
		if name == "pls" {
			p.list(func() {
				pools = append(pools, "")
				p.fields(func(name string) {
					if name == "cl" {
						pools[len(pools)-1] = p.string()
					}
				})
			})
		}
	})
	if len(pools) > given {
		d.Lost = append(d.Lost, fmt.Sprintf("the store had %d pools, and drives of %d were named: %s", len(pools), given, strings.Join(pools, "; ")))
	}
	return p.err
}
