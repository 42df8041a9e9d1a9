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
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// NominalCapacity is the default capacity of every node: where all are alike only the ratios matter.
const NominalCapacity = 1 << 40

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
	// FormerSecret is the key's secret at the start before, if SecretKey was changed since.
	FormerSecret string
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
	in := adminv2.Init{AccessKeyID: c.AccessKey, SecretAccessKey: c.SecretKey, FormerSecret: c.FormerSecret, Bucket: c.Bucket}
	for _, n := range s.Nodes {
		switch {
		case s.LayoutVersion == 0 && c.OfDisks:
			in.Nodes = append(in.Nodes, adminv2.FirstRole{ID: n.ID, Zone: n.Zone, Capacity: DiskSize(n)})
		case s.LayoutVersion == 0:
			in.Nodes = append(in.Nodes, adminv2.FirstRole{ID: n.ID, Zone: n.Zone, Capacity: cmp.Or(c.Capacity, NominalCapacity)})
		case n.Role == nil:
			made.Idle = append(made.Idle, n.ID)
		}
	}
	keys, err := call(ctx, c.API, adminclient.ListKeys)
	if err != nil {
		return made, err
	}
	if s.LayoutVersion > 0 && c.FormerSecret == "" && slices.ContainsFunc(keys, func(k adminv2.KeyItem) bool { return k.ID == c.AccessKey }) {
		return made, nil
	}
	var out adminv2.Initialized
	// A new NATS cluster may change its leader during the call, which is safe to repeat.
	_ = Poll(ctx, func() error { // err has the outcome
		out, err = call(ctx, c.API, adminclient.InitCluster(in))
		if e, ok := errors.AsType[*adminclient.Error](err); ok && e.Status == http.StatusServiceUnavailable {
			return err
		}
		return nil
	})
	made.Key, made.KeyDeleted = out.KeyMade, out.KeyDeleted
	return made, err
}

// Poll tries f every 50 ms until it succeeds or ctx ends; the error is f's
// last one from before the end.
func Poll(ctx context.Context, f func() error) error {
	var why error
	return patience.Retry{Delay: 50 * time.Millisecond}.Do(ctx, func() error {
		if err := f(); err == nil || why == nil || ctx.Err() == nil {
			why = err
		}
		return why
	})
}

// DiskSize is the size of the disk that a node keeps its data on; 0: not known yet.
func DiskSize(n adminv2.NodeStatus) int64 {
	if p := cmp.Or(n.DataPartition, n.MetadataPartition); p != nil {
		return p.Total
	}
	return 0
}

func stores(n adminv2.NodeStatus) bool { return slices.Contains(catalog.StorageServices, n.Service) }

// reported returns the storage nodes that are up, once there are enough.
func (c Cluster) reported(ctx context.Context) (s adminv2.ClusterStatus, err error) {
	if s, err = call(ctx, c.API, adminclient.GetClusterStatus); err != nil {
		return s, err
	}
	if s.LayoutVersion == 0 {
		for _, n := range s.Nodes {
			switch {
			case !stores(n) || !n.IsUp:
			case n.Zone == "":
				return s, fmt.Errorf("%s node %s has no zone: set HANGAR_ZONE", n.Service, n.ID)
			case c.OfDisks && DiskSize(n) == 0:
				return s, fmt.Errorf("%s node %s has not reported its disk size yet", n.Service, n.ID)
			}
		}
	}
	up := map[string]int{}
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n adminv2.NodeStatus) bool { return !n.IsUp || !stores(n) })
	for _, n := range s.Nodes {
		up[n.Service]++
	}
	if up["meta"] < c.Meta || up["blocks"] < c.Blocks {
		return s, fmt.Errorf("expected %d metadata and %d block nodes, but %d and %d have reported", c.Meta, c.Blocks, up["meta"], up["blocks"])
	}
	return s, nil
}

// KeyDeleted tells an operator of a key that is not made again.
func KeyDeleted(id string) string {
	return fmt.Sprintf("Access key %s was deleted and is not recreated. To recreate it: hangar key import %s SECRET", id, shell.Quote(id))
}

// call calls an operation with callTimeout, and names the operation in an error.
func call[Out any](ctx context.Context, api *adminclient.Client, op adminclient.Op[Out]) (Out, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	out, err := op.Fetch(ctx, api)
	if err != nil {
		err = fmt.Errorf("%s: %w", op.Operation, err)
	}
	return out, err
}
