package metarpc

import (
	"encoding/binary"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metapb"
	"hangar.example/hangar.git/shared/wire/rpc"
)

func encodeInventoryRequest(q *metaapi.InventoryRequest) (rpc.Message, error) {
	return marshal(&metapb.InventoryRequest{
		Epoch: q.Epoch, Slices: slicesToWire(&q.Slices), After: q.After,
		Limit: int32(q.Limit), MaxBytes: int32(q.MaxBytes), LastCommits: q.LastCommits,
	}, nil)
}

func decodeInventoryRequest(m rpc.Message) (q metaapi.InventoryRequest, err error) {
	var w metapb.InventoryRequest
	if err := unmarshal(m, &w); err != nil {
		return q, err
	}
	q = metaapi.InventoryRequest{Epoch: w.Epoch, After: w.After, Limit: int(w.Limit), MaxBytes: int(w.MaxBytes), LastCommits: w.LastCommits}
	if q.Slices, err = slicesFromWire(w.Slices); err != nil {
		return q, err
	}
	return q, q.Check()
}

func encodeInventoryReply(r *metaapi.InventoryReply) (rpc.Message, error) {
	w := metapb.InventoryReply{
		Old: r.Old, Epoch: r.Epoch, Next: r.Next, Done: r.Done, Total: r.Total, Recent: r.Recent,
		Rows: make([]*metapb.InventoryRow, len(r.Rows)),
	}
	for i := range r.Rows {
		row := &r.Rows[i]
		w.Rows[i] = &metapb.InventoryRow{
			Table: uint32(row.Key.Table), Bucket: row.Key.Bucket[:], Key: []byte(row.Key.Key), Sub: []byte(row.Key.Sub),
			Tag: tagToWire(row.Tag), Promised: tagToWire(row.Promised), Live: row.Live, Size: row.Size,
		}
	}
	return marshal(&w, nil)
}

func decodeInventoryReply(m rpc.Message) (r metaapi.InventoryReply, err error) {
	var w metapb.InventoryReply
	if err := unmarshal(m, &w); err != nil {
		return r, err
	}
	r = metaapi.InventoryReply{
		Old: w.Old, Epoch: w.Epoch, Next: w.Next, Done: w.Done, Total: w.Total, Recent: w.Recent,
		Rows: make([]metaapi.InventoryRow, len(w.Rows)),
	}
	for i, in := range w.Rows {
		row := metaapi.InventoryRow{Live: in.Live, Size: in.Size}
		if row.Key.Table, row.Key.Bucket, err = tableFromWire(in.Table, in.Bucket); err != nil {
			return r, err
		}
		row.Key.Key, row.Key.Sub = string(in.Key), string(in.Sub)
		if row.Tag, err = tagFromWire(in.Tag); err != nil {
			return r, err
		}
		if row.Promised, err = tagFromWire(in.Promised); err != nil {
			return r, err
		}
		r.Rows[i] = row
	}
	return r, nil
}

// slicesBytes is the length of the wire form of Slices.
const slicesBytes = 1 << metaapi.SliceBits / 8

func slicesToWire(s *metaapi.Slices) []byte {
	b := make([]byte, 0, slicesBytes)
	for _, w := range s {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return b
}

func slicesFromWire(b []byte) (s metaapi.Slices, err error) {
	if len(b) != slicesBytes {
		return s, fault.New(fault.Invalid, "a set of slices of %d bytes", len(b))
	}
	for i := range s {
		s[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
	return s, nil
}
