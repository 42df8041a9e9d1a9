package control

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// saveReplicated implements MirrorOptions.Replicate. A change that cannot be saved is shown anyway, so
// that a revocation takes effect. The caller holds mu.
func (m *Mirror) saveReplicated(v *View) {
	if m.replicate == nil || v.Revision == 0 || v.Revision == m.exportFile.revision && m.unreplicated == nil {
		return
	}
	err := m.exportFile.put(v, m.unsaved, m.unsavedAll)
	m.unsaved, m.unsavedAll = nil, err != nil
	if err == nil {
		err = m.replicate()
	}
	m.unreplicated = err
	if err != nil {
		m.log.Error("cannot copy the control state to the disks", "error", err)
	}
}

// awaitReplicated waits until a revision is on the other disks, if there are any. m may be nil.
func (m *Mirror) awaitReplicated(ctx context.Context, rev catalog.Revision) error {
	if m == nil || m.replicate == nil {
		return nil
	}
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	err := m.WaitRevision(ctx, rev)
	if err == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		err = m.unreplicated
	}
	return fault.Wrap(fault.Indeterminate, err, "the change is not on the disks yet")
}
