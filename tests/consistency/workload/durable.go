package workload

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// Object is an object whose content follows from its name.
type Object = bucketmodel.Version

// NewObject returns the object at key that client writes as its number-th.
func NewObject(key string, client, number, size int) Object {
	if size == 0 {
		return Object{Key: key, Content: valueContent("")}
	}
	return Object{Key: key, Content: valueContent(valueName(client, number, size))}
}

// PutObject writes an object; nil says that it was acknowledged.
func (c *Client) PutObject(ctx context.Context, o Object) error {
	_, err := c.PutVersion(ctx, o)
	return err
}

// PutVersion is PutObject in a bucket that may keep versions: it returns the one that was
// made.
func (c *Client) PutVersion(ctx context.Context, o Object) (Object, error) {
	a, err := c.do(ctx, request{method: http.MethodPut, key: o.Key, body: o.Content.Bytes()})
	if err == nil && a.status != http.StatusOK {
		return o, fmt.Errorf("%s: answered %d %s", o.Key, a.status, a.note())
	}
	o.ID = cmp.Or(a.header.Get("x-amz-version-id"), bucketmodel.Null)
	return o, err
}

// DeleteVersion deletes a version for good. It tries again until that is acknowledged, or
// ctx ends.
func (c *Client) DeleteVersion(ctx context.Context, o Object) (Object, error) {
	err := require.Poll(ctx, func() error {
		if o.Deleted {
			return nil
		}
		a, err := c.do(ctx, request{method: http.MethodDelete, key: o.Key, query: query("versionId", o.ID)})
		if err != nil {
			return require.Permanent(err)
		}
		o.Deleted = a.status == http.StatusNoContent
		return require.That(o.Deleted, "version %s of %s cannot be deleted: %d %s", o.ID, o.Key, a.status, a.note())
	})
	if err != nil {
		return o, err
	}
	return o, nil
}

// ReadBack reads an object whole and compares it. It tries again while the
// gateway fails, until ctx ends; an answer that is wrong is wrong at once.
func (c *Client) ReadBack(ctx context.Context, o Object) error {
	r := request{method: http.MethodGet, key: o.Key}
	if o.ID != "" {
		r.query = query("versionId", o.ID)
	}
	return require.Poll(ctx, func() error {
		a, err := c.do(ctx, r)
		if err != nil {
			return require.Permanent(err)
		}
		switch {
		case a.status == http.StatusNotFound:
			return require.Permanent(o.CheckMissing())
		case a.status == http.StatusOK:
			return require.Permanent(o.CheckFound(a.body))
		case a.status != 0 && a.status < http.StatusInternalServerError:
			return require.Permanent(fmt.Errorf("%s (%d bytes): answered %d %s", o.Key, o.Content.Len(), a.status, a.note()))
		}
		return fmt.Errorf("%s (%d bytes): cannot be read: %d %s", o.Key, o.Content.Len(), a.status, a.note())
	})
}
