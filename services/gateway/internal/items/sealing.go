package items

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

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
		set, err := s.cfg.Seals.DecodeItem(n.row(), row.Value)
		if bytes = int64(size(set)); err == nil && bytes == 0 {
			err = errNothingToSeal
		}
		if err != nil {
			return nil, err
		}
		return s.cfg.Seals.EncodeItem(n.row(), set)
	})
	if errors.Is(err, errNothingToSeal) {
		return 0, nil
	}
	return bytes, err
}
