package remote

import (
	"context"
	"net/http"
)

// ReplaceRetention gives a version the retention of `want` in place of that of `have`. Unlike SetLock,
// it also shortens or removes a retention in governance mode.
func (b *Bucket) ReplaceRetention(ctx context.Context, key, versionID string, have, want Lock) error {
	have.Hold, want.Hold = "", ""
	if want.covers(have) && want.Mode != "" {
		return b.SetLock(ctx, key, versionID, want)
	}

	var document struct {
		Mode            string `xml:",omitempty"`
		RetainUntilDate string `xml:",omitempty"`
	}
	if want.Mode != "" {
		document.Mode, document.RetainUntilDate = want.Mode, want.Until.UTC().Format(lockTimeFormat)
	}
	r := &request{
		method: http.MethodPut, key: key, versionID: versionID, query: subresource("retention"),
		header: http.Header{"X-Amz-Bypass-Governance-Retention": {"true"}},
	}
	_, err := b.write(ctx, r, "Retention", document, nil)
	return err
}
