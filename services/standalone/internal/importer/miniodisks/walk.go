package miniodisks

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"
	"strings"
)

// Object is a key with its versions, the newest first.
type Object struct {
	Key      string
	Versions []Version
}

// Walk iterates in key order over the objects of a bucket that have the given prefix, starting
// after the given key. The iteration ends with an error if a directory cannot be read.
func (d *Disks) Walk(bucket, prefix, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		w := walk{Disks: d, bucket: bucket, prefix: prefix, after: after, yield: yield}
		dir := prefix[:strings.LastIndexByte(prefix, '/')+1]
		if names, err := d.names(bucket, dir); err != nil {
			yield(Object{}, err)
		} else {
			w.folder(dir, names)
		}
	}
}

type walk struct {
	*Disks
	bucket, prefix, after string
	yield                 func(Object, error) bool
}

// names returns the union of the entries of a directory on all drives. If an object's key ends in a
// slash, the returned name keeps the slash.
func (d *Disks) names(bucket, dir string) (all []string, err error) {
	at := strings.TrimSuffix(bucket+"/"+dir, "/")
	if !fs.ValidPath(at) {
		return nil, nil
	}

	for _, s := range d.sets {
		unread := 0
		var why error
		for _, drive := range s.drives {
			if drive == nil {
				unread++
				continue
			}
			names, err := drive.names(at)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				unread++
				why = fmt.Errorf("%s: %w", drive.Name, err)
			}
			all = union(all, names)
		}

		if why != nil && unread > len(s.drives)/2 {
			return nil, fmt.Errorf("the directory %s cannot be read: %w", at, why)
		}
	}
	return all, nil
}

// hasMetadata is a placeholder for xl.meta or xl.json in the list of names in a folder. No real
// file can have this name.
const hasMetadata = "\x00"

// names lists a directory on one drive. The directory is read in batches, since it may be large.
func (d *drive) names(at string) (all []string, err error) {
	if d.plain {
		return d.plainNames(at)
	}

	f, err := d.FS.Open(at)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	dir, ok := f.(fs.ReadDirFile)
	if !ok {
		return nil, fs.ErrNotExist
	}

	for {
		const batch = 1000
		entries, err := dir.ReadDir(batch)
		for _, e := range entries {
			name := e.Name()
			if isMetaFile(e) {
				name = hasMetadata
			} else if !e.IsDir() {
				continue
			}
			if of, ok := strings.CutSuffix(name, dirSuffix); ok {
				name = of + "/"
			}
			all = append(all, name)
		}

		if errors.Is(err, io.EOF) || err == nil && len(entries) == 0 {
			slices.Sort(all)
			return slices.Compact(all), nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// union merges two sorted lists without duplicates.
func union(a, b []string) []string {
	if len(a) == 0 || slices.Equal(a, b) {
		return b
	}

	all := make([]string, 0, max(len(a), len(b)))
	for len(a) > 0 && len(b) > 0 {
		next := min(a[0], b[0])
		all = append(all, next)
		if a[0] == next {
			a = a[1:]
		}
		if b[0] == next {
			b = b[1:]
		}
	}

	all = append(all, a...)
	return append(all, b...)
}

// dirEntry is an entry of a directory: an object, a prefix of other objects, or both.
type dirEntry struct {
	Object
	below []string
}

// readAhead is the number of directory entries that are read concurrently.
const readAhead = 32

// folder yields the objects in and below a directory. The result is false if the caller has stopped
// the walk.
func (w *walk) folder(dir string, names []string) bool {
	names = slices.DeleteFunc(names, func(name string) bool { return name == hasMetadata || !w.wanted(dir+name) })
	var pending []chan dirEntry
	var open []dirEntry // postponed subdirectories, since keys sort as "a", "a.txt", "a/b"
	enter := func(before string) bool {
		for n := len(open) - 1; n >= 0 && (before == "" || open[n].Key+"/" < before); n-- {
			one := open[n]
			open = open[:n]
			if !w.folder(one.Key+"/", one.below) {
				return false
			}
		}
		return true
	}

	for i, asked := 0, 0; i < len(names); i++ {
		for ; asked < len(names) && asked < i+readAhead; asked++ {
			c, key := make(chan dirEntry, 1), dir+names[asked]
			go func() { c <- w.readEntry(key) }()
			pending = append(pending, c)
		}

		one := <-pending[0]
		pending = pending[1:]
		if !enter(one.Key) {
			return false
		}
		if len(one.Versions) > 0 && !w.yield(one.Object, nil) {
			return false
		}
		if len(one.below) > 0 {
			open = append(open, one)
		}
	}
	return enter("")
}

// wanted reports whether the walk selects the given key, or any key in the folder with that name.
func (w *walk) wanted(key string) bool {
	below := strings.TrimSuffix(key, "/") + "/"
	if !strings.HasPrefix(key, w.prefix) && !strings.HasPrefix(w.prefix, below) {
		return false
	}
	return key > w.after || below > w.after || strings.HasPrefix(w.after, below)
}

func (w *walk) readEntry(key string) (s dirEntry) {
	s.Key = key
	var err error
	if s.below, err = w.names(w.bucket, key+"/"); err != nil {
		s.Versions = []Version{{ID: nullVersion, Lost: err}}
		return s
	}

	is := strings.HasSuffix(key, "/")
	if i, ok := slices.BinarySearch(s.below, hasMetadata); ok {
		is = true
		s.below = slices.Delete(s.below, i, i+1)
	}
	if !is {
		return s
	}

	s.Versions = w.Object(w.bucket, key)
	for i := range s.Versions {
		v := &s.Versions[i]
		parts := uuid(v.folder)
		s.below = slices.DeleteFunc(s.below, func(name string) bool { return name == parts })
		v.holders = nil
	}

	if key <= w.after || !strings.HasPrefix(key, w.prefix) {
		s.Versions = nil
	}
	return s
}
