package control

import (
	"context"
	"errors"
	"os"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// NATS keeps an overwritten record on disk until no record in the same stream file is current, and
// then removes the file. Stream files and Raft log files are 4 MiB each.
const (
	keyPadding   = "padding"
	paddingBytes = 64 << 10
	paddings     = 4<<20/paddingBytes + 2
)

// Wash removes the old revisions of all control state records from the disks of the NATS servers,
// and makes all processes delete their older export files. All secrets must already be encrypted
// with the current key: see SealRecords.
//
// Wash fills the current stream file with padded delete markers, and then rewrites each record
// unchanged by compare-and-set. Wash therefore changes no content, yields to any concurrent writer,
// and is safe to interrupt and repeat. The callback must return nil once all live processes have
// applied the given revision.
func (s *Store) Wash(ctx context.Context, applied func(context.Context, catalog.Revision) error) error {
	secrets := s.seals().Stored().Secrets
	rev, err := s.pad(ctx, applied)
	if err != nil {
		return err
	}

	v, err := s.Sync(ctx, s.mirror)
	if err != nil {
		return err
	}
	if exposed, _ := v.Unsealed(); len(exposed) > 0 {
		return fault.New(fault.Conflict, "%q has a secret that is not yet encrypted with the current key", exposed[0])
	}

	for r := range under(v.unverified().records, "") {
		if r.rev() >= rev {
			continue
		}
		_, err := s.writeObserved(ctx, r.key(), entry{value: r.value(), marker: r.is(isMarker)}, r.rev())
		if err != nil && !fault.Is(err, fault.Conflict) {
			return err
		}
	}
	_, err = s.ChangeKeyring(ctx, func(d *sealkey.Draft) error { return d.Washed(secrets) })
	return err
}

// pad fills the current stream file with padding, and returns the revision of an empty delete
// marker after the padding. Each write waits until all processes have applied the previous write. A
// mirror that is n revisions behind fetches the newest record n times, which would saturate the
// mirror's network link.
func (s *Store) pad(ctx context.Context, applied func(context.Context, catalog.Revision) error) (catalog.Revision, error) {
	last, err := s.read(ctx, keyPadding)
	if err != nil {
		return 0, err
	}

	rev, filled := last.rev, len(last.value) > 0
	piece := entry{value: make([]byte, paddingBytes), marker: true}
	err = applied(ctx, s.mirror.View().Revision)
	for i := 0; i < paddings && err == nil; i++ {
		var next catalog.Revision
		if next, err = s.write(ctx, keyPadding, piece, rev); err == nil {
			rev, filled = next, true
			err = applied(ctx, rev)
		}
	}

	if !filled {
		return 0, err
	}
	rev, emptied := s.remove(ctx, keyPadding, rev)
	return rev, errors.Join(err, emptied)
}

// removeOlderCopies deletes the older exports, which may contain plaintext secrets. The newest
// export stays until it is rewritten.
func (s *exportFile) removeOlderCopies() error {
	for _, name := range append(OlderCopies(s.file), s.file+corruptSuffix) {
		if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}
