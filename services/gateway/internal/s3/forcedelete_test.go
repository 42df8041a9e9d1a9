package s3_test

import (
	"cmp"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

const forceDelete = "X-Minio-Force-Delete"

// startWithHistory plays steps in the bucket photos, and returns the last version id. A step is a key
// to upload, "-KEY" to delete, or "enable" or "suspend" for versioning.
func startWithHistory(t *testing.T, steps string) (e *edge, version string) {
	var mode atomic.Uint32
	cfg := storeConfig{Versioning: func(object.BucketID) objects.Versioning { return objects.Versioning(mode.Load()) }}
	e = start(t, setup{store: newStore(metatest.NewRows(), blocktest.NewStore(), slog.New(slog.DiscardHandler), cfg)})

	for step := range strings.FieldsSeq(steps) {
		switch {
		case step == "enable":
			mode.Store(uint32(objects.Enabled))
		case step == "suspend":
			mode.Store(uint32(objects.Suspended))
		case step[0] == '-':
			e.wants(step, e.request(owner, "DELETE", "/photos/"+step[1:], nil), http.StatusNoContent)
		default:
			a := e.request(owner, "PUT", "/photos/"+step, []byte("x"))
			e.wants(step, a, http.StatusOK)
			version = a.Header.Get("X-Amz-Version-Id")
		}
	}
	return e, version
}

// listHistory returns the key of each version, and "-KEY" for each delete marker.
func listHistory(e *edge) string {
	a := e.request(owner, "GET", "/photos?versions", nil)
	e.wants("list", a, http.StatusOK)

	var keys []string
	for _, match := range regexp.MustCompile(`<(Version|DeleteMarker)>.*?<Key>(.*?)</Key>`).FindAllStringSubmatch(a.body, -1) {
		key := match[2]
		if match[1] == "DeleteMarker" {
			key = "-" + key
		}
		keys = append(keys, key)
	}
	return strings.Join(keys, " ")
}

func TestForcedDeleteErasesOrRefuses(t *testing.T) {
	const versions, folder, slash = "versions of this object", "contents of this folder", "without the final slash"
	for name, c := range map[string]struct{ steps, target, value, refusal, left string }{
		"object":                  {steps: "a a.x ab/1", target: "a", left: "a.x ab/1"},
		"empty folder":            {steps: "a/ a/1 -a/1 ab", target: "a/", left: "ab"},
		"beside a folder object":  {steps: "a a/", target: "a", left: "a/"},
		"missing key":             {steps: "enable ab", target: "a", left: "ab"},
		"only version by id":      {steps: "enable ab a", target: "a?versionId=ID", left: "ab"},
		"suspended":               {steps: "a suspend", target: "a", left: "-a"},
		"suspended, repeated":     {steps: "a suspend -a", target: "a", left: "-a"},
		"not forced":              {steps: "enable a", target: "a", value: "false", left: "-a a"},
		"folder":                  {steps: "a/ a/b/1", target: "a/", refusal: folder, left: "a/ a/b/1"},
		"object and folder":       {steps: "a a.x a.y a/1", target: "a", refusal: folder, left: "a a.x a.y a/1"},
		"folder of old versions":  {steps: "enable a/1 -a/1", target: "a/", refusal: folder, left: "-a/1 a/1"},
		"malformed value":         {steps: "a/1", target: "a", value: "yes", refusal: folder, left: "a/1"},
		"object named as folder":  {steps: "a", target: "a/", refusal: slash, left: "a"},
		"version":                 {steps: "enable a", target: "a", refusal: versions, left: "a"},
		"null version":            {steps: "a enable", target: "a", refusal: versions, left: "a"},
		"deleted object":          {steps: "enable a -a", target: "a", refusal: versions, left: "-a a"},
		"one of two versions":     {steps: "enable a a", target: "a?versionId=ID", refusal: versions, left: "a a"},
		"suspended, with history": {steps: "enable a suspend a", target: "a", refusal: versions, left: "a a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e, version := startWithHistory(t, c.steps)
			a := e.request(owner, "DELETE", "/photos/"+strings.ReplaceAll(c.target, "ID", version), nil, forceDelete, cmp.Or(c.value, "true"))

			status := http.StatusNoContent
			if c.refusal != "" {
				status = http.StatusNotImplemented
			}
			if a.StatusCode != status || !strings.Contains(a.body, c.refusal) {
				t.Errorf("got %s %s, want %d %s", a.Status, a.body, status, c.refusal)
			}
			if got := listHistory(e); got != c.left {
				t.Errorf("remaining versions: got %q, want %q", got, c.left)
			}
		})
	}
}

func TestForcedDeleteNeedsOnlyPermissionToDelete(t *testing.T) {
	e, _ := startWithHistory(t, "a b/1")
	e.allow(`{"Effect":"Allow","Principal":"*","Action":"s3:DeleteObject","Resource":"arn:aws:s3:::photos/a"}`)

	e.wants("allowed key", e.request(nobody, "DELETE", "/photos/a", nil, forceDelete, "true"), http.StatusNoContent)
	e.wants("other key", e.request(nobody, "DELETE", "/photos/b/", nil, forceDelete, "true"), http.StatusForbidden)
}

func TestForcedDeleteRespectsConditionsAndLocks(t *testing.T) {
	e, version := startWithHistory(t, "enable a")
	target := "/photos/a?versionId=" + version
	e.wants("other ETag", e.request(owner, "DELETE", target, nil, forceDelete, "true", "If-Match", `"other"`), http.StatusPreconditionFailed)

	e.wants("versioning", e.request(owner, "PUT", "/photos?versioning", []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")), http.StatusOK)
	e.wants("lock", e.request(owner, "PUT", "/photos?object-lock", []byte("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")), http.StatusOK)
	e.wants("retain", e.request(owner, "PUT", "/photos/a?retention", retained("GOVERNANCE", time.Now().Add(time.Hour))), http.StatusOK)
	e.wants("locked version", e.request(owner, "DELETE", target, nil, forceDelete, "true"), http.StatusForbidden)
}
