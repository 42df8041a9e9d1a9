package control

import (
	"context"
	"errors"
	"os"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// NATS keeps a record that was replaced in its file of the stream, until nothing in that file is
// current; then NATS removes the file. Files have 4 MiB, those of the stream's Raft log too.
const (
	keyPadding   = "padding"
	paddingBytes = 64 << 10
	paddings     = 4<<20/paddingBytes + 2
)

// Wash takes the old revisions of all records off the disks of the NATS servers, and has all
// processes drop their older copies. No secret may be exposed any more: see SealRecords.
//
// Deleted markers of padding fill the present file, and then each record is written again as it
// is, by compare-and-set. So a wash changes nothing, loses to any other writer, and may be cut
// short and repeated.
func (s *Store) Wash(ctx context.Context) error {
	secrets := s.seals().Stored().Secrets
	last, err := s.read(ctx, keyPadding)
	if err != nil {
		return err
	}
	rev, padding := last.rev, make([]byte, paddingBytes)
	for i := range paddings + 1 {
		if i == paddings {
			padding = nil
		}
		if rev, err = s.write(ctx, keyPadding, entry{value: padding, marker: true}, rev); err != nil {
			return err
		}
	}
	v, err := s.Sync(ctx, s.mirror)
	if err != nil {
		return err
	}
	if exposed, _ := v.Unsealed(); len(exposed) > 0 {
		return fault.New(fault.Conflict, "%q has a secret that is yet to be sealed", exposed[0])
	}
	for r := range under(v.records, "") {
		if r.rev() >= rev {
			continue
		}
		_, err := s.write(ctx, r.key(), entry{value: r.value(), marker: r.is(isMarker)}, r.rev())
		if err != nil && !fault.Is(err, fault.Conflict) {
			return err
		}
	}
	_, err = s.ChangeKeyring(ctx, func(d *sealkey.Draft) error { return d.Washed(secrets) })
	return err
}

// wash removes the older copies, which may hold secrets in plain. The newest copy stays until it
// is written anew.
func (s *shelf) wash() error {
	for _, name := range append(OlderCopies(s.file), s.file+damagedCopy) {
		if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}
