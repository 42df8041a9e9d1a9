package inspect

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/versions"
)

// lostPageTimeout bounds the wait for one page of a block node.
const lostPageTimeout = 25 * time.Second

// ListLost returns a page of the versions with lost blocks. It asks the layout's block nodes in turn:
// a cursor is a node's id, a hyphen, and that node's cursor in hex. Errors: Invalid, and those of Rows.
func (o *Objects) ListLost(ctx context.Context, after string) (out adminv2.LostObjects, err error) {
	out.Objects = []adminv2.LostObject{}
	l := o.Mirror.View().Layout
	if l == nil || len(l.Blocks.Nodes) == 0 {
		return out, nil
	}

	nodes := l.Blocks.Nodes
	id, position, _ := strings.Cut(after, "-")
	i := slices.IndexFunc(nodes, func(n object.NodeID) bool { return after == "" || n.String() == id })
	cursor, err := hex.DecodeString(position)
	if err != nil || i < 0 {
		return out, fault.New(fault.Invalid, "the cursor is malformed, or the layout has changed: list from the beginning")
	}

	ask, cancel := context.WithTimeout(ctx, lostPageTimeout)
	defer cancel()

	page, err := nodeapi.Remote{Caller: o.Caller, Service: "blocks", Node: nodes[i]}.LostBlocks(ask, cursor)
	if err != nil {
		out.Errors = []string{fmt.Sprintf("node %s: %s", nodes[i], err)}
	}
	if len(page.Next) > 0 {
		out.Next = fmt.Sprintf("%s-%x", nodes[i], page.Next)
	} else if i+1 < len(nodes) {
		out.Next = nodes[i+1].String()
	}

	out.Objects = make([]adminv2.LostObject, len(page.References))
	var g errgroup.Group
	g.SetLimit(restoreConcurrency)
	for n, r := range page.References {
		g.Go(func() (err error) {
			out.Objects[n], err = o.describeLost(ctx, nodes[i], r)
			return err
		})
	}
	return out, g.Wait()
}

// describeLost translates the ids that a block node knows into the names that S3 clients use.
func (o *Objects) describeLost(ctx context.Context, node object.NodeID, r nodeapi.LostReference) (adminv2.LostObject, error) {
	lost := adminv2.LostObject{BucketID: adminv2.Bucket(r.Bucket), Key: r.Key, BlockHash: r.Block.String(), Node: node.String()}
	lost.Bucket = o.View().BucketLabel(r.Bucket)
	v, err := o.versions().ByID(ctx, versions.Location{Bucket: r.Bucket, Key: r.Key}, r.Content)
	if v != nil {
		lost.VersionID = v.Name().String()
		lost.IsLatest = v.Latest
		lost.Size = v.Size
	} else {
		lost.UploadID = r.Content.String()
	}
	return lost, err
}
