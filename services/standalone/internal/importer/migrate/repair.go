package migrate

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"hangar.example/hangar.git/shared/wire/remote"
)

// repair reads the copy w of a version, because a listing does not prove that the content is intact.
// An unreadable copy is replaced. The version carries its order if the target keeps its id.
func (o *objectSync) repair(ctx context.Context, v, w version) (replaced bool, err error) {
	err = o.readTarget(ctx, o.key, w.ID)
	// In a versioned bucket, a copy under a new id would change the object's history.
	if err != nil && (!o.versioned || v.order != 0) {
		if _, err = o.copyAndAgree(ctx, v, &w); err != nil {
			return false, err
		}
		replaced, err = true, o.readTarget(ctx, o.key, w.ID)
	}
	if err != nil {
		return false, fmt.Errorf("the target cannot read its copy. If hangar object lost lists the version, delete it there and import again with --overwrite: %w", err)
	}
	return replaced, nil
}

// readTarget downloads a version from the target. A refusal, such as for an archived version, is no
// sign of corruption and returns nil.
func (m *migration) readTarget(ctx context.Context, key, id string) error {
	defer m.acquireSlot()()
	if !m.versioned {
		id = ""
	}

	content, err := m.to.Get(ctx, remote.Selection{Key: key, VersionID: id})
	if status := remote.Status(err); status >= http.StatusBadRequest && status < http.StatusInternalServerError {
		return nil
	}
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = io.Copy(io.Discard, content)
	return err
}
