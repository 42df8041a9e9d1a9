package adminv2

import "hangar.example/hangar.git/shared/domain/object"

// BucketID is the id of a bucket with as many digits as Garage's: see object.BucketID.Long.
type BucketID string

// NodeID is the id of a node likewise.
type NodeID string

// Bucket writes the id of a bucket.
func Bucket(id object.BucketID) BucketID { return BucketID(id.Long()) }

// Node writes the id of a node.
func Node(id object.NodeID) NodeID { return NodeID(id.Long()) }

// Nodes writes ids of nodes.
func Nodes(ids []object.NodeID) []NodeID {
	out := make([]NodeID, len(ids))
	for i, id := range ids {
		out[i] = Node(id)
	}
	return out
}
