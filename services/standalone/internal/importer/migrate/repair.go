package migrate

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	"hangar.example/hangar.git/shared/wire/remote"
)

// reportPresent reports a version that the target's listing shows already. A listing does not prove
// that the content is intact, so with Options.Overwrite the target's copy is read, and replaced if
// that fails. The version carries its order if the target keeps its id.
func (m *migration) reportPresent(ctx context.Context, key string, v version, have history, result Result) {
	at := slices.IndexFunc(have.versions, func(w version) bool {
		return v.order != 0 && v.ID == w.ID || v.order == 0 && v.copiedAs(w)
	})
	if !m.o.Overwrite || result != ResultSame || v.Marker || at < 0 {
		m.report(key, v, result, "")
		return
	}

	copied := have.versions[at]
	err := m.readTarget(ctx, key, copied.ID)
	// In a versioned bucket, a copy under a new id would change the object's history.
	if err != nil && (!m.versioned || v.order != 0) {
		c := &versionCopy{migration: m, key: key, version: v, over: &copied}
		if _, err = retry(ctx, func() (bool, error) { return c.copy(ctx) }); err != nil {
			m.fail(key, v, err)
			return
		}
		result = ResultCopied
		err = m.readTarget(ctx, key, copied.ID)
	}

	switch {
	case err == nil:
		m.report(key, v, result, "")
	case ctx.Err() == nil:
		m.fail(key, v, fmt.Errorf("the target cannot read its copy. If hangar object lost lists the version, delete it there and import again: %w", err))
	}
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
