package seal

import (
	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// The values of a K2V item are compared and counted in plaintext, after decoding its row and before
// encoding the row again. Encryption therefore affects neither the deduplication of values nor the
// counters that K2V's ReadIndex reports.

// EncodeItem returns the row of an item, with its values encrypted if the cluster has a keyring.
// Errors: ErrNoKey.
func (r *Ring) EncodeItem(key metaapi.RowKey, set causal.Set) (v *metaapi.Value, err error) {
	if !r.Keys().Begun() {
		return record.EncodeItem(set), nil
	}
	v = record.EncodeItemToSeal(set)
	if len(v.Body) > 0 {
		v.Body, err = r.SealItem(key, v.Head, v.Body)
	}
	return v, err
}

// DecodeItem parses the row of an item. A nil row is an empty item. Errors: ErrNoKey; Corrupt.
func (r *Ring) DecodeItem(key metaapi.RowKey, v *metaapi.Value) (causal.Set, error) {
	if v == nil {
		return nil, nil
	}
	h, err := record.DecodeItemHead(v.Head)
	if err == nil {
		err = r.AddItemBody(key, &h, v.Head, v.Body)
	}
	if err != nil {
		return nil, err
	}
	return h.Set, nil
}

// AddItemBody decrypts the body of an item's row if necessary, and adds the values in the body to h.
// The parameter `head` is the encoded form of h.
func (r *Ring) AddItemBody(key metaapi.RowKey, h *record.ItemHead, head, body []byte) (err error) {
	if h.Sealed {
		if body, err = r.OpenItem(key, head, body); err != nil {
			return err
		}
	}
	return h.AddBody(body)
}
