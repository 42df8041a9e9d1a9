package s3_test

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// failingLookups fails the reads that policy conditions make, and no others.
type failingLookups struct{ objects.Store }

func (failingLookups) Head(context.Context, objects.Location) (objects.Info, error) {
	return objects.Info{}, fault.New(fault.Unavailable, "no quorum")
}

// denyByUnreadableTag stores the tagged object k, and denies an action on objects with its tag.
func denyByUnreadableTag(t *testing.T, action string) *edge {
	store := newStore(metatest.NewRows(), blocktest.NewStore(), slog.New(slog.DiscardHandler), storeConfig{})
	e := start(t, setup{store: providerFunc(func(by objects.Caller) objects.Store {
		return failingLookups{store.For(by)}
	})})
	e.wants("put", e.request(owner, http.MethodPut, "/photos/k", []byte("x"), "X-Amz-Tagging", "secret=yes"), http.StatusOK)
	e.allow(`{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"},
		{"Effect":"Deny","Principal":"*","Action":"` + action + `","Resource":"arn:aws:s3:::photos/*","Condition":{"StringEquals":{"s3:ExistingObjectTag/secret":"yes"}}}`)
	return e
}

func TestFailedTagLookupGrantsNothing(t *testing.T) {
	t.Run("website", func(t *testing.T) {
		e := denyByUnreadableTag(t, "s3:GetObject")
		_, problem := e.api.ServeWebsiteObject(t.Context(), &httpd.Request{Method: http.MethodHead}, bucket, "k")
		if problem == nil || problem.Status != http.StatusServiceUnavailable {
			t.Errorf("got %v, want 503", problem)
		}
	})

	t.Run("tags in the headers of a download", func(t *testing.T) {
		a := denyByUnreadableTag(t, "s3:GetObjectTagging").request(owner, http.MethodGet, "/photos/k", nil)
		if a.StatusCode != http.StatusOK || a.Header.Get("X-Amz-Tagging-Count") != "" {
			t.Errorf("got %s %v; want status 200 without a tag count", a.Status, a.Header)
		}
	})

	t.Run("governance bypass", func(t *testing.T) {
		e := denyByUnreadableTag(t, "s3:BypassGovernanceRetention")
		e.wants("versioning", e.request(owner, http.MethodPut, "/photos?versioning", []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")), http.StatusOK)
		e.wants("lock", e.request(owner, http.MethodPut, "/photos?object-lock", []byte("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")), http.StatusOK)
		e.wants("retain", e.request(owner, http.MethodPut, "/photos/k?retention", retained("GOVERNANCE", time.Now().Add(time.Hour))), http.StatusOK)
		e.wants("bypass", e.request(owner, http.MethodDelete, "/photos/k?versionId=null", nil, "X-Amz-Bypass-Governance-Retention", "true"), http.StatusServiceUnavailable)
	})
}

// keptAdmissions passes on the admission of each upload.
type keptAdmissions struct {
	failingLookups
	by   objects.Caller
	kept chan metaapi.Admission
}

func (s keptAdmissions) Put(ctx context.Context, in objects.PutInput) (objects.Info, error) {
	s.kept <- s.by.Admission
	return s.Store.Put(ctx, in)
}

func TestFailedTagLookupEndsAnEarlierAdmission(t *testing.T) {
	store := newStore(metatest.NewRows(), blocktest.NewStore(), slog.New(slog.DiscardHandler), storeConfig{})
	kept := make(chan metaapi.Admission, 1)
	e := start(t, setup{store: providerFunc(func(by objects.Caller) objects.Store {
		return keptAdmissions{failingLookups{store.For(by)}, by, kept}
	})})
	e.wants("put", e.request(owner, http.MethodPut, "/photos/k", []byte("x")), http.StatusOK)
	e.allow(`{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::photos/*","Condition":{"StringEquals":{"s3:ExistingObjectTag/secret":"yes"}}}`)
	if _, err := (<-kept).Current(t.Context(), e.dir.revision.Add(1)); !fault.Is(err, fault.Unavailable) {
		t.Errorf("got %v, want Unavailable", err)
	}
}
