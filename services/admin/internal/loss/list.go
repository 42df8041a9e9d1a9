package loss

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/versions"
)

const (
	// nodePageTimeout bounds the wait for one page of a block node.
	nodePageTimeout = 25 * time.Second
	// A page of the scan ends after scanPageTime, or with the batch that reaches scanPageObjects.
	scanPageTime, scanPageObjects = 2 * time.Second, 500
	// scanCursor precedes an encoded position. Any other cursor is a block node's id, a hyphen, and
	// that node's cursor in hex.
	scanCursor = "scan."
)

var errCursor = fault.New(fault.Invalid, "the cursor is malformed, or the layout has changed: list from the beginning")

// List returns a page of the lost versions. The reports of the block nodes come first, because they are
// fast, and then the scan of all versions. With only = "reported", the scan is omitted. With "orphaned",
// List names the objects whose metadata replicas are all down, as far as block nodes know their keys.
// Errors: Invalid, and those of Rows.
func (f *Finder) List(ctx context.Context, only, after string) (out adminv2.LostObjects, err error) {
	l := f.View().Layout
	encoded, scanning := strings.CutPrefix(after, scanCursor)
	if after == "" {
		f.Fleet.Refresh(ctx, fleet.Recent)
	}

	switch {
	case !slices.Contains([]string{"", "reported", "orphaned"}, only):
		err = fault.New(fault.Invalid, "only: %.40q is neither reported nor orphaned", only)
	case l == nil || len(l.Blocks.Nodes) == 0:
	case only == "orphaned":
		out, err = f.listOrphaned(ctx, l, after)
	case scanning && f.reachesStorage():
		out, err = f.surviving().listScanned(ctx, encoded)
	default:
		out, err = f.surviving().listReported(ctx, l, after)
		if out.Next == "" && only == "" && f.reachesStorage() {
			out.Next = scanCursor
		}
	}

	if out.Objects == nil {
		out.Objects = []adminv2.LostObject{}
	}
	return out, err
}

// RefreshReports makes the block nodes update their health warnings about lost data, which they do
// before the first page of a listing. A node that fails keeps counting in the background.
func (f *Finder) RefreshReports(ctx context.Context) {
	l := f.View().Layout
	if l == nil {
		return
	}

	nodes := slices.DeleteFunc(f.Fleet.Cached(), func(n fleet.Node) bool {
		return !n.Up || n.Service != ops.ServiceBlocks || !ops.HasRole(l.Roles, n.ID)
	})
	answers := ops.AskEach(ctx, f.Cluster, nodes, ops.Question{Services: ops.StorageServices, Timeout: nodePageTimeout},
		func(ctx context.Context, r nodeapi.Remote) (nodeapi.LostPage, error) { return r.LostBlocks(ctx, nil) })
	for node, err := range answers.Failed {
		f.Log.WarnContext(ctx, "cannot check a node for lost data", "node", node, "error", err)
	}
}

// nodePage is a page of one block node. Its list has the cursor and the errors, but no objects yet.
type nodePage struct {
	list       adminv2.LostObjects
	node       object.NodeID
	references []nodeapi.LostReference
}

// askInTurn fetches the next page of a listing that visits the nodes one after the other.
func (f *Finder) askInTurn(ctx context.Context, nodes []object.NodeID, after string, ask func(nodeapi.Remote, context.Context, []byte) (nodeapi.LostPage, error)) (nodePage, error) {
	id, encoded, _ := strings.Cut(after, "-")
	i := slices.IndexFunc(nodes, func(n object.NodeID) bool { return after == "" || n.String() == id })
	cursor, err := hex.DecodeString(encoded)
	if err != nil || i < 0 {
		return nodePage{}, errCursor
	}

	ctx, cancel := context.WithTimeout(ctx, nodePageTimeout)
	defer cancel()

	page, err := ask(f.blockNode(nodes[i]), ctx, cursor)
	out := nodePage{node: nodes[i], references: page.References}
	if err != nil {
		out.list.Errors = []string{fmt.Sprintf("node %s: %s", nodes[i], err)}
	}
	if len(page.Next) > 0 {
		out.list.Next = fmt.Sprintf("%s-%x", nodes[i], page.Next)
	} else if i+1 < len(nodes) {
		out.list.Next = nodes[i+1].String()
	}
	return out, nil
}

func (c checker) listReported(ctx context.Context, l *catalog.Layout, after string) (adminv2.LostObjects, error) {
	page, err := c.askInTurn(ctx, l.Blocks.Nodes, after, nodeapi.Remote.LostBlocks)
	if err != nil {
		return page.list, err
	}

	page.list.Objects = make([]adminv2.LostObject, len(page.references))
	var g errgroup.Group
	g.SetLimit(checkConcurrency)
	for i, r := range page.references {
		g.Go(func() error {
			it := item{position: position{Bucket: r.Bucket, Key: []byte(r.Key)}, upload: r.Content, err: lostBlockError{r.Block, page.node}}
			var v *versions.Found
			lost, err := c.store.ReadIntact(ctx, it.location(), func(s versions.Store) (err error) {
				v, err = s.ByID(ctx, it.location(), r.Content)
				return err
			})
			if v != nil {
				it.head, it.latest = &v.ObjectHead, v.Latest
			} else if len(lost) > 0 {
				it = historyItem(it.position, lost)
			}
			page.list.Objects[i] = c.describe(it)
			return err
		})
	}
	return page.list, g.Wait()
}

func (f *Finder) listOrphaned(ctx context.Context, l *catalog.Layout, after string) (adminv2.LostObjects, error) {
	up := f.Fleet.Cached().Up()
	isUp := func(n object.NodeID) bool { return up[n] }
	nodes := slices.DeleteFunc(slices.Clone(l.Blocks.Nodes), func(n object.NodeID) bool { return !up[n] })
	if len(nodes) == 0 {
		return adminv2.LostObjects{}, nil
	}

	page, err := f.askInTurn(ctx, nodes, after, nodeapi.Remote.BlockOwners)
	for _, r := range page.references {
		replicas := l.Meta.Sets(layout.OfRow(r.Bucket, r.Key, l.Meta.Bits))
		if len(replicas) > 0 && !slices.ContainsFunc(replicas[0], isUp) && f.View().Bucket(r.Bucket) != nil {
			page.list.Objects = append(page.list.Objects, f.name(r.Bucket, r.Key))
		}
	}
	return page.list, err
}

// listScanned continues the scan. It reports only the first failed check of a page.
func (c checker) listScanned(ctx context.Context, cursor string) (out adminv2.LostObjects, err error) {
	var at position
	text, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil || cursor != "" && json.Unmarshal(text, &at) != nil {
		return out, errCursor
	}

	began := time.Now()
	for !at.Done && len(out.Objects) < scanPageObjects && time.Since(began) < scanPageTime {
		items, next, err := c.checkBatch(ctx, at, batchSize)
		if err != nil {
			out.Errors = append(out.Errors, fmt.Sprintf("bucket %s: %s", c.View().BucketLabel(at.Bucket), err))
			next = c.bucketAfter(at.Bucket)
		}

		for _, it := range items {
			if fault.Is(it.err, fault.Corrupt) {
				out.Objects = append(out.Objects, c.describe(it))
			} else if it.err != nil && len(out.Errors) == 0 {
				out.Errors = []string{fmt.Sprintf("%q in bucket %s: %s", it.Key, c.View().BucketLabel(it.Bucket), it.err)}
			}
		}
		at = next
	}

	if slices.ContainsFunc(out.Objects, func(o adminv2.LostObject) bool { return o.Node == "" }) {
		c.alertMonitors(ctx)
		if !c.rescue { // otherwise a node that is down may still have the data
			c.confirmLoss()
		}
	}
	if at.Done {
		return out, nil
	}
	text, err = json.Marshal(at)
	out.Next = scanCursor + base64.RawURLEncoding.EncodeToString(text)
	return out, err
}

func (f *Finder) name(bucket object.BucketID, key string) adminv2.LostObject {
	return adminv2.LostObject{BucketID: adminv2.Bucket(bucket), Bucket: f.View().BucketLabel(bucket), Key: key}
}

// describe gives a lost item the names that S3 clients use.
func (f *Finder) describe(it item) adminv2.LostObject {
	lost := f.name(it.Bucket, string(it.Key))
	switch {
	case it.head != nil:
		lost.VersionID = it.head.Name().String()
		lost.IsLatest = it.latest
		lost.Size = it.head.Size
	case len(it.lostPages) > 0:
		for _, page := range it.lostPages {
			lost.HistoryEntries += page.Count
			lost.Size += page.Bytes
		}
	default:
		lost.UploadID = it.upload.String()
	}

	if block, ok := errors.AsType[lostBlockError](it.err); ok {
		lost.BlockHash = block.hash.String()
		if !block.missingAt.IsZero() {
			lost.Node = block.missingAt.String()
		}
	}
	return lost
}
