package main

import (
	"errors"
	"strings"

	"github.com/minio/minio-go/v7"
)

// onEachTarget runs a command for each argument, which must name a bucket, and continues after a
// failure.
func onEachTarget(run func(*mcCall, target) error) func(*mcCall) error {
	return func(c *mcCall) (failed error) {
		for _, path := range c.args {
			t, err := c.target(path)
			if err == nil && t.bucket == "" {
				err = errors.New(path + " names no bucket")
			}
			if err == nil {
				err = run(c, t)
			}
			if err == nil {
				err = c.say("Removed `%s`.", path)
			}
			failed = errors.Join(failed, err)
		}
		return failed
	}
}

func removeObjects(c *mcCall, t target) error {
	if c.recursive || c.versions {
		if !c.force {
			return errors.New("--recursive and --versions need --force")
		}
		return removeListed(c, t)
	}
	if _, err := t.StatObject(c.ctx, t.bucket, t.key, minio.StatObjectOptions{}); err != nil && !c.force {
		return err
	}
	return t.RemoveObject(c.ctx, t.bucket, t.key, minio.RemoveObjectOptions{})
}

// removeListed deletes the target and, with --recursive, the folder of that name. It leaves
// "logs-old" alone when the target is "logs".
func removeListed(c *mcCall, t target) error {
	folder := strings.TrimSuffix(t.key, "/") + "/"
	for o := range t.ListObjectsIter(c.ctx, t.bucket, minio.ListObjectsOptions{Prefix: t.key, Recursive: true, WithVersions: c.versions}) {
		if o.Err != nil {
			return o.Err
		}
		inFolder := c.recursive && (t.key == "" || strings.HasPrefix(o.Key, folder))
		if !inFolder && o.Key != t.key {
			continue
		}
		if err := t.RemoveObject(c.ctx, t.bucket, o.Key, minio.RemoveObjectOptions{VersionID: o.VersionID}); err != nil {
			return err
		}
	}
	return c.ctx.Err()
}

func removeBucket(c *mcCall, t target) error {
	if t.key != "" {
		return errors.New("rb takes a bucket: use rm for objects")
	}
	if c.force {
		c.recursive = true
		c.versions = true
		if err := removeListed(c, t); err != nil {
			return err
		}
	}
	return t.RemoveBucket(c.ctx, t.bucket)
}
