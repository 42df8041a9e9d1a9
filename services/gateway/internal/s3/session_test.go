package s3_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// The download of a multipart object reads a manifest row for each part, and each of these reads
// checks the request's authorization again.
func TestDownloadOutlastsTemporaryCredentials(t *testing.T) {
	for _, revoke := range []bool{false, true} {
		r := startTagRace(t, objects.Unversioned)
		upload, parts := r.beginUpload()
		r.wants("complete", r.request(owner, "POST", "/photos/k?uploadId="+upload, []byte(parts)), http.StatusOK)

		temporary, err := session.Issue(session.Grant{Parent: reader.ID, Expires: time.Now().Add(5 * time.Minute)}, reader.Secret)
		require.NoError(t, err)
		download := func() *answer {
			return r.request(catalog.Key{ID: temporary.KeyID, Secret: temporary.Secret}, "GET", "/photos/k", nil, "X-Amz-Security-Token", temporary.Token)
		}

		r.rows.afterGet.Store(new(func() {
			r.clockAhead.Store(int64(6 * time.Minute))
			r.dir.revision.Add(1)
			if revoke {
				r.dir.mu.Lock()
				defer r.dir.mu.Unlock()
				delete(r.dir.keys, reader.ID)
			}
		}))
		a := download()
		if revoke {
			r.wants("a download whose key is deleted", a, http.StatusForbidden)
			continue
		}

		if a.body != "part" {
			t.Errorf("a download that began in time: got %s %s, want the object", a.Status, a.body)
		}
		if a := download(); !strings.Contains(a.body, "ExpiredToken") {
			t.Errorf("a later download: got %s %s, want ExpiredToken", a.Status, a.body)
		}
	}
}
