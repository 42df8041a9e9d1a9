package miniodisks

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime"
	"path"
	"slices"
	"strings"
)

// Until October 2022 MinIO could keep a single drive in the format "fs": each object is a plain
// file without hashes or versions, and an empty folder is an object whose key ends in a slash.
const (
	plainFormat   = "fs"
	plainMetaFile = "fs.json"
	// plainETag is the ETag that MinIO reports for files that were written directly to the drive.
	plainETag = "00000000000000000000000000000000-1"
)

// plainNames implements drive.names for the format "fs".
func (d *drive) plainNames(at string) (all []string, err error) {
	if info, err := fs.Stat(d.FS, at); err != nil {
		return nil, err
	} else if !info.IsDir() {
		return []string{hasMetadata}, nil
	}

	entries, err := fs.ReadDir(d.FS, at)
	for _, e := range entries {
		switch name := e.Name(); {
		case e.IsDir() && at != "." && d.isEmpty(at+"/"+name):
			all = append(all, name+"/")
		case e.IsDir(), e.Type().IsRegular() && at != ".":
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all, err
}

func (d *drive) isEmpty(folder string) bool {
	f, err := d.FS.Open(folder)
	if err != nil {
		return false // listing the folder reports the error
	}
	defer f.Close()
	dir, ok := f.(fs.ReadDirFile)
	if ok {
		_, err = dir.ReadDir(1)
	}
	return errors.Is(err, io.EOF)
}

// plainVersions returns the only version of an object in the format "fs", if the object exists.
func (d *drive) plainVersions(at location) []Version {
	at.folder = strings.TrimSuffix(at.bucket+"/"+at.key, "/")
	info, err := fs.Stat(d.FS, at.folder)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.IsDir() != strings.HasSuffix(at.key, "/") {
		return nil
	}
	v := Version{ID: nullVersion, Lost: err, in: at, holders: []holder{{drive: d}}}
	if err == nil {
		v.Modified = info.ModTime().UTC()
		v.record, v.Lost = d.plainRecord(at, info)
	}
	return []Version{v}
}

// plainRecord describes a file as a legacy object with one shard.
func (d *drive) plainRecord(at location, info fs.FileInfo) (record, error) {
	o := legacyObject{Meta: map[string]string{"etag": plainETag}}
	if kind := mime.TypeByExtension(path.Ext(at.key)); kind != "" {
		o.Meta["content-type"] = kind
	}

	if info.IsDir() {
		o.Meta = map[string]string{"etag": "d41d8cd98f00b204e9800998ecf8427e"} // the MD5 of empty input
	} else {
		text, err := fs.ReadFile(d.FS, system+"/buckets/"+at.folder+"/"+plainMetaFile)
		if err == nil && len(text) > 0 {
			err = json.Unmarshal(text, &o)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return record{}, fmt.Errorf("its %s cannot be read: %w", plainMetaFile, err)
		}
		o.Stat.Size = info.Size()
	}

	left := o.Stat.Size
	for _, part := range o.Parts {
		left -= part.Size
	}
	if left != 0 || len(o.Parts) == 0 { // not a multipart upload, or the file was replaced outside MinIO
		o.Parts = []legacyPart{{Number: 1, Size: o.Stat.Size}}
	}

	o.Version = "1.0.1"
	o.Format = "xl"
	o.Stat.ModTime = info.ModTime()
	o.Erasure.Data, o.Erasure.BlockSize, o.Erasure.Distribution = 1, 1<<20, []int{1}
	return o.record()
}

// plainShard opens a part, which is a section of the object's file.
func (v *Version) plainShard(part int) (*shard, error) {
	h := v.holders[0]
	one := &shard{from: h.Name, bare: true}
	for _, before := range v.parts[:part] {
		one.at += before.size
	}
	var err error
	one.file, _, err = openFile(h.FS, v.in.folder)
	return one, err
}
