package membership

import (
	"context"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

var _ metaapi.Peer = (*Members)(nil)

// settled is nil once an epoch is settled and, if that is the one in force,
// every slice in q is served. An older epoch is the table's to refuse.
func (m *Members) settled(ctx context.Context, epoch uint64, q *metaapi.Slices) error {
	s, err := m.at(ctx, epoch, requestPatience)
	if err != nil || epoch != s.epoch {
		return err
	}
	q.Each(func(slice uint16) {
		if p := layout.Partition(slice >> (metaapi.SliceBits - s.ring.Bits)); !s.serves(p) && err == nil {
			err = fault.New(fault.Unavailable, "partition %d is not served here", p)
		}
	})
	return err
}

// Digests implements metaapi.Peer.
func (m *Members) Digests(ctx context.Context, q metaapi.DigestsRequest) (metaapi.DigestsReply, error) {
	s, err := m.at(ctx, q.Epoch, requestPatience)
	if err != nil {
		return metaapi.DigestsReply{}, err
	}
	in := q.Slices
	for _, p := range q.Partitions {
		if int(p) >= s.ring.Partitions() {
			return metaapi.DigestsReply{}, fault.New(fault.Invalid, "partition %d of %d", p, s.ring.Partitions())
		}
		in.AddPartition(p, s.ring.Bits)
	}
	if err := m.settled(ctx, q.Epoch, &in); err != nil {
		return metaapi.DigestsReply{}, err
	}
	return m.table.Digests(ctx, q)
}

// States implements metaapi.Peer.
func (m *Members) States(ctx context.Context, q metaapi.StatesRequest) (metaapi.StatesReply, error) {
	var in metaapi.Slices
	for _, k := range q.Keys {
		in.Add(record.Slice(k.Bucket, k.Key))
	}
	if err := m.settled(ctx, q.Epoch, &in); err != nil {
		return metaapi.StatesReply{}, err
	}
	return m.table.States(ctx, q)
}

// Forget implements metaapi.Peer.
func (m *Members) Forget(ctx context.Context, q metaapi.ForgetRequest) (metaapi.ForgetReply, error) {
	var in metaapi.Slices
	for _, row := range q.Rows {
		in.Add(record.Slice(row.Key.Bucket, row.Key.Key))
	}
	if err := m.settled(ctx, q.Epoch, &in); err != nil {
		return metaapi.ForgetReply{}, err
	}
	return m.table.Forget(ctx, q)
}
