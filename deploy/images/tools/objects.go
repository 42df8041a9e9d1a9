package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

func (c *mcCall) sayEntry(modified time.Time, size int64, name string) error {
	return c.say("[%s] %7dB %s", modified.Format("2006-01-02 15:04:05 MST"), size, name)
}

func list(c *mcCall, t target) error {
	if t.bucket == "" {
		buckets, err := t.ListBuckets(c.ctx)
		for _, b := range buckets {
			err = cmp.Or(err, c.sayEntry(b.CreationDate, 0, b.Name+"/"))
		}
		return err
	}

	folder, _ := path.Split(t.key)
	for o := range t.ListObjectsIter(c.ctx, t.bucket, minio.ListObjectsOptions{Prefix: t.key, Recursive: c.recursive, WithVersions: c.versions}) {
		if o.Err != nil {
			return o.Err
		}
		if err := c.sayEntry(o.LastModified, o.Size, strings.TrimPrefix(o.Key, folder)); err != nil {
			return err
		}
	}
	return nil
}

// stat fails unless the bucket or object exists.
func stat(c *mcCall, t target) error {
	if t.key != "" {
		o, err := t.StatObject(c.ctx, t.bucket, t.key, minio.StatObjectOptions{})
		if err != nil {
			return err
		}
		return c.say("Name      : %s\nSize      : %d B\nETag      : %s", path.Base(o.Key), o.Size, o.ETag)
	}
	if exists, err := t.BucketExists(c.ctx, t.bucket); !exists {
		return cmp.Or(err, fmt.Errorf("bucket `%s` does not exist", t.bucket))
	}
	return c.say("Name      : %s", t.bucket)
}

// upload implements mc cp from local files. With --recursive, a source directory with a trailing
// slash is copied without its own name.
func upload(c *mcCall) error {
	sources := c.args[:len(c.args)-1]
	t, err := c.target(c.args[len(sources)])
	if err != nil {
		return err
	}

	for _, source := range sources {
		base := filepath.Dir(source)
		err := filepath.WalkDir(source, func(file string, e fs.DirEntry, err error) error {
			if err == nil && e.IsDir() && !c.recursive {
				return fmt.Errorf("%s is a directory: pass --recursive", file)
			}
			if err != nil || e.IsDir() {
				return err
			}

			name, err := filepath.Rel(base, file)
			if err != nil {
				return err
			}

			key := path.Join(t.key, name)
			if file == source && len(sources) == 1 && t.key != "" && !strings.HasSuffix(t.key, "/") {
				key = t.key
			}
			_, err = t.FPutObject(c.ctx, t.bucket, key, file, minio.PutObjectOptions{})
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func pipe(c *mcCall, t target) error {
	const partSize = 16 << 20 // the SDK's default for an unknown size takes 528 MiB of memory
	_, err := t.PutObject(c.ctx, t.bucket, t.key, os.Stdin, -1, minio.PutObjectOptions{PartSize: partSize, ContentType: mime.TypeByExtension(path.Ext(t.key))})
	return err
}

func cat(c *mcCall, t target) error {
	o, err := t.GetObject(c.ctx, t.bucket, t.key, minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	_, err = io.Copy(c.out, o)
	return errors.Join(err, o.Close())
}
