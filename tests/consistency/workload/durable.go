package workload

import (
	"context"
	"fmt"
	"net/http"

	"hangar.example/hangar.git/internal/require"
)

// Object is an object whose content follows from its name.
type Object struct {
	key, value string
	// version is its id in a bucket with versions; gone, that it was deleted for good.
	version string
	gone    bool
}

// NewObject returns the object at key that client writes as its number-th.
func NewObject(key string, client, number, size int) Object {
	if size == 0 {
		return Object{key: key}
	}
	return Object{key: key, value: valueName(client, number, size)}
}

// content of the object; the empty one has no name in it.
func (o Object) content() []byte {
	if o.value == "" {
		return nil
	}
	return contentOf(o.value)
}

// PutObject writes an object; nil says that it was acknowledged.
func (c *Client) PutObject(ctx context.Context, o Object) error {
	_, err := c.PutVersion(ctx, o)
	return err
}

// PutVersion is PutObject in a bucket that may keep versions: it returns the one that was
// made.
func (c *Client) PutVersion(ctx context.Context, o Object) (Object, error) {
	a, err := c.do(ctx, request{method: http.MethodPut, key: o.key, body: o.content()})
	if err == nil && a.status != http.StatusOK {
		return o, fmt.Errorf("%s: answered %d %s", o.key, a.status, a.note())
	}
	if o.version = a.header.Get("x-amz-version-id"); o.version == "" {
		o.version = "null"
	}
	return o, err
}

// DeleteVersion deletes a version for good. It tries again until that is acknowledged, or
// ctx ends.
func (c *Client) DeleteVersion(ctx context.Context, o Object) (Object, error) {
	err := require.Poll(ctx, func() error {
		if o.gone {
			return nil
		}
		a, err := c.do(ctx, request{method: http.MethodDelete, key: o.key, query: query("versionId", o.version)})
		if err != nil {
			return require.Permanent(err)
		}
		o.gone = a.status == http.StatusNoContent
		return require.That(o.gone, "version %s of %s cannot be deleted: %d %s", o.version, o.key, a.status, a.note())
	})
	if err != nil {
		return o, err
	}
	return o, nil
}

// ReadBack reads an object whole and compares it. It tries again while the
// gateway fails, until ctx ends; an answer that is wrong is wrong at once.
func (c *Client) ReadBack(ctx context.Context, o Object) error {
	r := request{method: http.MethodGet, key: o.key}
	if o.version != "" {
		r.query = query("versionId", o.version)
	}
	return require.Poll(ctx, func() error {
		a, err := c.do(ctx, r)
		if err != nil {
			return require.Permanent(err)
		}
		switch {
		case o.gone && a.status == http.StatusNotFound:
			return nil
		case o.gone && a.status == http.StatusOK:
			return require.Permanent(fmt.Errorf("version %s of %s was deleted and is back", o.version, o.key))
		case a.status == http.StatusOK && string(a.body) == string(o.content()):
			return nil
		case a.status == http.StatusOK:
			return require.Permanent(fmt.Errorf("%s: %d bytes of %d, which differ", o.key, len(a.body), len(o.content())))
		case a.status != 0 && a.status < http.StatusInternalServerError:
			return require.Permanent(fmt.Errorf("%s (%d bytes): answered %d %s", o.key, len(o.content()), a.status, a.note()))
		}
		return fmt.Errorf("%s (%d bytes): cannot be read: %d %s", o.key, len(o.content()), a.status, a.note())
	})
}
