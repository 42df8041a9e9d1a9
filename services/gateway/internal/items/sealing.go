package items

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Gateways compare and count the values of a K2V item in plaintext, after decoding its row and
// before encoding the row again. Encryption therefore affects neither the deduplication of values
// nor the counters that K2V's ReadIndex reports.

// encode returns the row of an item, with its values encrypted if the cluster has a keyring.
// Errors: seal.ErrNoKey.
func (s *Service) encode(key metaapi.RowKey, set causal.Set) (v *metaapi.Value, err error) {
	if !s.cfg.Seals.Keys().Begun() {
		return record.EncodeItem(set), nil
	}
	if v = record.EncodeItemToSeal(set); len(v.Body) > 0 {
		v.Body, err = s.cfg.Seals.SealItem(key, v.Head, v.Body)
	}
	return v, err
}

// decode parses the row of an item. A nil row is an empty item. Errors: seal.ErrNoKey; Corrupt.
func (s *Service) decode(key metaapi.RowKey, v *metaapi.Value) (causal.Set, error) {
	if v == nil {
		return nil, nil
	}
	h, err := record.DecodeItemHead(v.Head)
	if err == nil {
		err = s.addBody(key, &h, v.Head, v.Body)
	}
	if err != nil {
		return nil, err
	}
	return h.Set, nil
}

// addBody decrypts the body of an item's row if necessary, and adds the values in the body to h.
// The parameter `head` is the encoded form of h.
func (s *Service) addBody(key metaapi.RowKey, h *record.ItemHead, head, body []byte) (err error) {
	if h.Sealed {
		if body, err = s.cfg.Seals.OpenItem(key, head, body); err != nil {
			return err
		}
	}
	return h.AddBody(body)
}

var errNothingToSeal = errors.New("the item has no plaintext values")

// SealOld encrypts a K2V item that was written before the cluster had a keyring. The parameter
// `head` is the head of the item's row, as a scan returned it. The values and their causality
// tokens do not change. SealOld returns the number of bytes encrypted.
func (s *Session) SealOld(ctx context.Context, n Name, head []byte) (bytes int64, err error) {
	if h, err := record.DecodeItemHead(head); err != nil || !h.Exposed() {
		return 0, err
	}

	leave, err := s.admit(n.Bucket)
	if err != nil {
		return 0, err
	}
	defer leave()

	_, err = s.rows.Update(ctx, n.row(), func(row metaapi.Row) (*metaapi.Value, error) {
		set, err := s.decode(n.row(), row.Value)
		if bytes = int64(size(set)); err == nil && bytes == 0 {
			err = errNothingToSeal
		}
		if err != nil {
			return nil, err
		}
		return s.encode(n.row(), set)
	})
	if errors.Is(err, errNothingToSeal) {
		return 0, nil
	}
	return bytes, err
}
