package miniodisks

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"
)

// Version is a version of an object, or a delete marker.
type Version struct {
	ID        string // "null" if it was written without versioning
	Modified  time.Time
	Marker    bool  // the version is a delete marker
	Size      int64 // before compression and encryption
	ETag      string
	OwnETag   bool // the ETag is not derived from the content
	Encrypted bool // encrypted at rest on the drives
	// Parts holds the sizes of the parts as uploaded. An object that is not a multipart upload has
	// one part.
	Parts []int64
	// Meta holds the metadata that clients see, by lower-case header name.
	Meta map[string]string
	// Lost is the reason why the content is unreadable, or nil if no problem is known.
	Lost error

	record
	holders []holder
	in      location
}

// location is an object's name and its directory on each drive.
type location struct{ bucket, key, folder string }

// holder is a drive that has a version.
type holder struct {
	*drive
	journal
	entry
}

// nullVersion is the id that clients see for a version without an id.
const nullVersion = "null"

// versionID formats an id as clients see it.
func versionID(id [16]byte) string {
	if id == [16]byte{} {
		return nullVersion
	}
	return uuid(id)
}

func uuid(id [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// dirSuffix replaces the trailing slash of an object's key in the name of its directory.
const dirSuffix = "__XLDIR__"

func folderOf(bucket, key string) string {
	if at, ok := strings.CutSuffix(key, "/"); ok {
		key = at + dirSuffix
	}
	return bucket + "/" + key
}

// Object reads the versions of an object, newest first. The result is empty only if the object is
// known not to exist.
func (d *Disks) Object(bucket, key string) (all []Version) {
	at := location{bucket, key, folderOf(bucket, key)}
	if !fs.ValidPath(at.folder) {
		return nil
	}

	for _, s := range d.sets {
		all = append(all, s.versions(at)...)
	}
	slices.SortStableFunc(all, func(a, b Version) int {
		return cmp.Or(cmp.Compare(b.modified, a.modified), cmp.Compare(a.kind, b.kind), strings.Compare(b.ID, a.ID))
	})
	seen := map[string]bool{} // while a pool is decommissioned, another pool has the same versions
	all = slices.DeleteFunc(all, func(v Version) bool {
		twice := seen[v.ID]
		seen[v.ID] = true
		return twice
	})

	for i := range all {
		all[i].describe(d.keys)
	}
	return all
}

// setView collects the versions of an object from all drives of an erasure set.
type setView struct {
	location
	drives  int
	holders map[versionKey][]holder
	unknown int // number of drives that are missing, or whose metadata is unreadable
	why     error
}

func (s *set) readJournals(at location) (p setView) {
	p = setView{location: at, drives: len(s.drives), holders: map[versionKey][]holder{}}
	for _, d := range s.drives {
		if d == nil {
			p.unknown++
			continue
		}

		j, err := d.journal(at.folder)
		switch {
		case errors.Is(err, fs.ErrNotExist) && !d.healing:
		case err != nil:
			p.unknown++
			if !errors.Is(err, fs.ErrNotExist) {
				p.why = fmt.Errorf("%s: %w", d.Name, err)
			}
		}

		for _, e := range j.versions {
			if e.flags&flagFree == 0 {
				p.holders[e.versionKey] = append(p.holders[e.versionKey], holder{d, j, e})
			}
		}
	}
	return p
}

func (d Drive) journal(folder string) (j journal, err error) {
	f, size, err := openFile(d.FS, folder+"/"+metaFile)
	if errors.Is(err, fs.ErrNotExist) {
		if f, size, err = openFile(d.FS, folder+"/"+legacyMetaFile); errors.Is(err, errNoFile) {
			err = fs.ErrNotExist // the path is the directory of an object named xl.json
		}
	}
	if err != nil {
		return j, err
	}
	defer f.Close()
	return readJournal(f, size)
}

// versions returns the versions of an object in an erasure set. A version that is missing on a
// majority of the drives is ignored. Such a version was deleted while the drives that still have it
// were offline, or its write never reached a quorum.
func (s *set) versions(at location) (all []Version) {
	if d := s.drives[0]; d != nil && d.plain {
		return d.plainVersions(at)
	}

	p := s.readJournals(at)
	most := p.drives/2 + 1
	for what, holders := range p.holders {
		has := len(holders)
		lacking := p.drives - has - p.unknown
		if lacking >= most || what.kind == kindMarker && (has+p.unknown < most || has < lacking) {
			continue
		}

		v := Version{ID: versionID(what.id), Modified: time.Unix(0, what.modified).UTC(), Marker: what.kind == kindMarker, holders: holders, in: at}
		v.record = record{versionKey: what}
		v.Lost = v.choose()
		if v.system[purged] != "" {
			continue
		}
		if v.Lost == nil && has < v.data {
			v.Lost = fmt.Errorf("%d drives have shards of it, and %d are needed", has, v.data)
			if p.why != nil {
				v.Lost = fmt.Errorf("%w (%w)", v.Lost, p.why)
			}
		}
		all = append(all, v)
	}

	if len(all) == 0 && p.why != nil && p.drives-p.unknown < most {
		all = append(all, Version{ID: nullVersion, Lost: p.why, in: at})
	}
	return all
}

// choose decodes the metadata that most drives agree on, since a change of object tags may not have
// reached every drive.
func (v *Version) choose() error {
	count := map[[4]byte]int{}
	for _, h := range v.holders {
		count[h.signature]++
	}
	best := slices.MaxFunc(v.holders, func(a, b holder) int {
		return cmp.Or(cmp.Compare(count[a.signature], count[b.signature]), slices.Compare(a.signature[:], b.signature[:]))
	})
	r, err := decode(best.raw)
	if err != nil {
		return err
	}
	v.record = r
	return nil
}

// purged marks a permanently deleted version that is kept until the deletion has been replicated.
const purged = "x-minio-internal-purgestatus"

// describe fills in the exported fields of v from MinIO's metadata for the version.
func (v *Version) describe(keys *Keys) {
	if v.Lost != nil && v.user == nil || v.Marker {
		return
	}

	v.Meta = map[string]string{}
	maps.Copy(v.Meta, v.user)
	delete(v.Meta, "etag")
	v.ETag = v.user["etag"]
	var err error
	if v.Parts, err = v.sizes(); err == nil {
		v.ETag, err = v.etag(keys)
	}
	if tier := v.system["x-minio-internal-transition-tier"]; tier != "" && v.user["x-amz-restore"] == "" {
		err = fmt.Errorf("its content was moved to another store, the tier %s", tier)
	}

	v.Lost = cmp.Or(v.Lost, err)
	_, v.OwnETag = v.system[sealKMS]
	v.Encrypted = v.encrypted()
	for _, part := range v.Parts {
		v.Size += part
	}
}
