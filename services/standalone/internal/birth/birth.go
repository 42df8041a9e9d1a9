// Package birth brings a cluster of separate processes to life through its
// Admin API: it gives storage nodes their roles and makes the first key and
// bucket. All of it may be repeated.
package birth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/control"
)

// nominalCapacity of every node: where all are alike only the ratios matter.
const nominalCapacity = 1 << 40

// callTimeout bounds one call: the processes are still starting.
const callTimeout = 20 * time.Second

// Cluster is what shall be there.
type Cluster struct {
	// API is the cluster's Admin API.
	API *adminclient.Client
	// Meta and Blocks are how many storage nodes to wait for.
	Meta, Blocks int
	// Capacity of each storage node in the first layout; 0: a nominal one. With
	// OfDisks it is that of each node's disk.
	Capacity int64
	OfDisks  bool
	// AccessKey, SecretKey and Bucket to make; with no Bucket none is made.
	AccessKey, SecretKey, Bucket string
}

// Made is what Make has found and done.
type Made struct {
	Key bool // it made the key
	// KeyDeleted: the key is not there because an operator deleted it.
	KeyDeleted bool
	// Idle are storage nodes without a role: an operator took it, or has yet to
	// give it.
	Idle []string
}

// Make waits until all storage nodes have reported. To a new cluster it gives a
// layout, each node in the zone that it names; a layout that is there belongs to
// the operator. It makes the key and the bucket if the key is missing, unless it was
// deleted.
func Make(ctx context.Context, c Cluster) (made Made, err error) {
	var s adminv2.ClusterStatus
	err = Poll(ctx, func() (err error) {
		s, err = c.reported(ctx)
		return err
	})
	if err != nil {
		return made, fmt.Errorf("the cluster did not come up: %w", err)
	}
	if s.LayoutVersion == 0 {
		err = c.applyLayout(ctx, s.Nodes)
	} else {
		for _, n := range s.Nodes {
			if n.Role == nil {
				made.Idle = append(made.Idle, n.ID)
			}
		}
	}
	if err == nil {
		err = c.makeKey(ctx, &made)
	}
	return made, err
}

// Poll tries f every 50 ms until it succeeds or ctx ends; the error is f's
// last one from before the end.
func Poll(ctx context.Context, f func() error) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	var why error
	for {
		err := f()
		if err == nil {
			return nil
		}
		if why == nil || ctx.Err() == nil {
			why = err
		}
		select {
		case <-ctx.Done():
			return why
		case <-tick.C:
		}
	}
}

// diskOf is the size of the disk that a node keeps its data on; 0: not known yet.
func diskOf(n adminv2.NodeStatus) int64 {
	if p := cmp.Or(n.DataPartition, n.MetadataPartition); p != nil {
		return p.Total
	}
	return 0
}

func stores(n adminv2.NodeStatus) bool { return slices.Contains(control.StorageServices, n.Service) }

// reported returns the storage nodes that are up, once there are enough.
func (c Cluster) reported(ctx context.Context) (s adminv2.ClusterStatus, err error) {
	if err := c.call(ctx, get("GetClusterStatus"), &s); err != nil {
		return s, err
	}
	if s.LayoutVersion == 0 {
		for _, n := range s.Nodes {
			switch {
			case !stores(n) || !n.IsUp:
			case n.Zone == "":
				return s, fmt.Errorf("%s node %s does not say where it stands: set HANGAR_ZONE", n.Service, n.ID)
			case c.OfDisks && diskOf(n) == 0:
				return s, fmt.Errorf("%s node %s has yet to say how large its disk is", n.Service, n.ID)
			}
		}
	}
	up := map[string]int{}
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n adminv2.NodeStatus) bool { return !n.IsUp || !stores(n) })
	for _, n := range s.Nodes {
		up[n.Service]++
	}
	if up["meta"] < c.Meta || up["blocks"] < c.Blocks {
		return s, fmt.Errorf("of %d metadata and %d block nodes %d and %d have reported", c.Meta, c.Blocks, up["meta"], up["blocks"])
	}
	return s, nil
}

// applyLayout makes the first layout.
func (c Cluster) applyLayout(ctx context.Context, nodes []adminv2.NodeStatus) error {
	roles := make([]adminv2.RoleChange, 0, len(nodes))
	for _, n := range nodes {
		capacity := cmp.Or(c.Capacity, nominalCapacity)
		if c.OfDisks {
			capacity = diskOf(n)
		}
		roles = append(roles, adminv2.RoleChange{ID: n.ID, Zone: &n.Zone, Capacity: &capacity})
	}
	var staged adminv2.ClusterLayout
	if err := c.call(ctx, post("UpdateClusterLayout", adminv2.LayoutUpdate{Roles: roles}), &staged); err != nil {
		return err
	}
	return c.call(ctx, post("ApplyClusterLayout", adminv2.AtVersion{Version: new(staged.Version + 1)}), nil)
}

// makeKey imports the cluster's access key and makes the bucket asked for.
func (c Cluster) makeKey(ctx context.Context, made *Made) error {
	var keys []adminv2.KeyItem
	if err := c.call(ctx, get("ListKeys"), &keys); err != nil {
		return err
	}
	for _, k := range keys {
		if k.ID == c.AccessKey {
			return nil
		}
	}
	in := adminv2.KeyImport{AccessKeyID: c.AccessKey, SecretAccessKey: c.SecretKey, Name: new("first"), UnlessDeleted: true}
	err := c.call(ctx, post("ImportKey", in), nil)
	if refused, ok := errors.AsType[*adminclient.Error](err); ok && refused.Code == "KeyAlreadyExists" {
		made.KeyDeleted, err = c.lacksKey(ctx) // or else somebody has made it at this moment
		return err
	}
	if err != nil {
		return err
	}
	made.Key = true
	allow := post("UpdateKey", adminv2.KeyChange{Allow: &adminv2.KeyPermChange{CreateBucket: true}})
	allow.Query = url.Values{"id": {c.AccessKey}}
	if err := c.call(ctx, allow, nil); err != nil {
		return err
	}
	if c.Bucket == "" {
		return nil
	}
	var bucket adminv2.BucketInfo
	if err := c.call(ctx, post("CreateBucket", adminv2.NewBucket{GlobalAlias: &c.Bucket}), &bucket); err != nil {
		return err
	}
	return c.call(ctx, post("AllowBucketKey", adminv2.PermissionChange{
		BucketID: string(bucket.ID), AccessKeyID: c.AccessKey, Permissions: &adminv2.BucketPermChange{Read: true, Write: true, Owner: true},
	}), nil)
}

func (c Cluster) lacksKey(ctx context.Context) (bool, error) {
	look := get("GetKeyInfo")
	look.Query = url.Values{"id": {c.AccessKey}}
	err := c.call(ctx, look, nil)
	if answer, ok := errors.AsType[*adminclient.Error](err); ok && answer.Missing() {
		return true, nil
	}
	return false, err
}

// KeyDeleted tells an operator of a key that is not made again.
func KeyDeleted(id string) string {
	return fmt.Sprintf("Access key %s was deleted and stays so. To have it again: hangar key import %s SECRET", id, id)
}

// call does one operation of the Admin API.
func (c Cluster) call(ctx context.Context, r adminclient.Request, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	a, err := c.API.Call(ctx, r)
	if err != nil {
		return fmt.Errorf("%s: %w", r.Operation, err)
	}
	if out == nil {
		return nil
	}
	return a.Decode(out)
}

func get(op string) adminclient.Request {
	return adminclient.Request{Method: http.MethodGet, Operation: op}
}

func post(op string, in any) adminclient.Request {
	return adminclient.Request{Method: http.MethodPost, Operation: op, Body: in}
}
