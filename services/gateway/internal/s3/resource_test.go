package s3_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// racingRows runs a function between two operations on object rows. Like the real client, it checks
// the admission of each read and blind write.
type racingRows struct {
	metaapi.Rows
	afterGet, beforePut atomic.Pointer[func()]
}

// archiveKey is the key in the request line of an extracted archive. It triggers no hook.
const archiveKey = "files.tar"

func runOnce(hook *atomic.Pointer[func()], key metaapi.RowKey) {
	if key.Table != metaapi.Objects || key.Key == archiveKey {
		return
	}
	if f := hook.Swap(nil); f != nil {
		(*f)()
	}
}

func checkAdmission(ctx context.Context) (err error) {
	if a := metaapi.AdmissionOf(ctx); a != nil {
		_, err = a.Current(ctx, 0)
	}
	return err
}

func (r *racingRows) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	if err := checkAdmission(ctx); err != nil {
		return metaapi.Row{}, err
	}
	defer runOnce(&r.afterGet, key)
	return r.Rows.Get(ctx, key)
}

func (r *racingRows) Put(ctx context.Context, key metaapi.RowKey, v *metaapi.Value) (metaapi.Written, error) {
	runOnce(&r.beforePut, key)
	if err := checkAdmission(ctx); err != nil {
		return metaapi.Written{}, err
	}
	return r.Rows.Put(ctx, key, v)
}

func (r *racingRows) UpdateMany(ctx context.Context, changes []metaapi.Change) []metaapi.Changed {
	return metatest.UpdateMany(ctx, r, changes)
}

// tagRace is a bucket whose object k has the tag scan=clean.
type tagRace struct {
	*edge
	rows    *racingRows
	version string
}

func startTagRace(t *testing.T, mode objects.Versioning) *tagRace {
	r := &tagRace{rows: &racingRows{Rows: metatest.NewRows()}}
	cfg := storeConfig{MinPartBytes: 1, Versioning: func(object.BucketID) objects.Versioning { return mode }}
	r.edge = start(t, setup{store: newStore(r.rows, blocktest.NewStore(), slog.New(slog.DiscardHandler), cfg)})

	r.wants("put", r.request(owner, "PUT", "/photos/other", []byte("x")), http.StatusOK)
	r.version = cmp.Or(r.overwrite("clean").Header.Get("X-Amz-Version-Id"), "null")
	return r
}

func (r *tagRace) overwrite(scan string, header ...string) *answer {
	a := r.request(owner, "PUT", "/photos/k", []byte(scan), append(header, "X-Amz-Tagging", "scan="+scan)...)
	r.wants("overwrite", a, http.StatusOK)
	return a
}

// denyPending allows everything, except that only the owner may perform the action if the condition
// key has the value "pending".
func (r *tagRace) denyPending(action, key string) {
	r.allow(`{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/*"]},
		{"Effect":"Deny","NotPrincipal":{"AWS":"` + owner.ID + `"},"Action":"` + action + `","Resource":"arn:aws:s3:::photos/*",
		"Condition":{"StringEquals":{"` + key + `/scan":"pending"}}}`)
}

// retagAfterLookup changes the tag of k right after the next read of an object.
func (r *tagRace) retagAfterLookup(scan string) {
	r.rows.afterGet.Store(new(func() {
		r.wants("retag", r.request(owner, "PUT", "/photos/k?tagging", tagged("scan", scan)), http.StatusOK)
	}))
}

// beginUpload starts a multipart upload of k with one part.
func (r *tagRace) beginUpload() (id, completion string) {
	_, id, _ = strings.Cut(r.request(owner, "POST", "/photos/k?uploads", nil).body, "<UploadId>")
	id, _, _ = strings.Cut(id, "<")

	etag := r.request(owner, "PUT", "/photos/k?partNumber=1&uploadId="+id, []byte("part")).Header.Get("ETag")
	return id, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"
}

const existingTag = "s3:ExistingObjectTag"

func TestTagConditionsApplyToTheVersionInUse(t *testing.T) {
	const from = "X-Amz-Copy-Source"
	for name, c := range map[string]struct {
		action, key, request, body string
		header                     []string
	}{
		"get":            {action: "s3:GetObject", request: "GET k"},
		"get version":    {action: "s3:GetObjectVersion", request: "GET k?versionId=VERSION"},
		"head":           {action: "s3:GetObject", request: "HEAD k"},
		"not modified":   {action: "s3:GetObject", request: "GET k", header: []string{"If-None-Match", "*"}},
		"if-range":       {action: "s3:GetObject", request: "GET k", header: []string{"If-Range", `"x"`, "Range", "bytes=0-1"}},
		"attributes":     {action: "s3:GetObject", request: "GET k?attributes", header: []string{"X-Amz-Object-Attributes", "ETag"}},
		"get tags":       {action: "s3:GetObjectTagging", request: "GET k?tagging"},
		"get ACL":        {action: "s3:GetObjectAcl", request: "GET k?acl"},
		"put ACL":        {action: "s3:PutObjectAcl", request: "PUT k?acl", header: []string{"X-Amz-Acl", "private"}},
		"put tags":       {action: "s3:PutObjectTagging", request: "PUT k?tagging", body: string(tagged("scan", "clean"))},
		"delete tags":    {action: "s3:DeleteObjectTagging", request: "DELETE k?tagging"},
		"overwrite":      {action: "s3:PutObject", request: "PUT k", body: "new"},
		"complete":       {action: "s3:PutObject", request: "POST k?uploadId=UPLOAD", body: "PARTS"},
		"copy source":    {action: "s3:GetObject", request: "PUT copy", header: []string{from, "photos/k", "X-Amz-Tagging-Directive", "REPLACE"}},
		"copied tags":    {action: "s3:PutObject", key: "s3:RequestObjectTag", request: "PUT copy", header: []string{from, "photos/k"}},
		"copy target":    {action: "s3:PutObject", request: "PUT k", header: []string{from, "photos/other"}},
		"copy in place":  {action: "s3:PutObject", request: "PUT k", header: []string{from, "photos/k", "X-Amz-Metadata-Directive", "REPLACE"}},
		"copy part":      {action: "s3:GetObject", request: "PUT k?partNumber=2&uploadId=UPLOAD", header: []string{from, "photos/k"}},
		"delete":         {action: "s3:DeleteObject", request: "DELETE k"},
		"delete version": {action: "s3:DeleteObjectVersion", request: "DELETE k?versionId=VERSION"},
		"batch delete":   {action: "s3:DeleteObject", request: "POST ?delete", body: "<Delete><Object><Key>k</Key></Object></Delete>"},
		"batch of versions": {action: "s3:DeleteObjectVersion", request: "POST ?delete", body: `<Delete><Object><Key>k</Key><VersionId>VERSION</VersionId></Object>
			<Object><Key>k</Key><VersionId>null</VersionId></Object></Delete>`},
	} {
		for _, mode := range []objects.Versioning{objects.Unversioned, objects.Enabled} {
			for _, scan := range []string{"pending", "harmless"} {
				t.Run(fmt.Sprintf("%s, versioning %v, %s", name, mode.Visible(), scan), func(t *testing.T) {
					t.Parallel()
					r := startTagRace(t, mode)
					upload, parts := r.beginUpload()
					fill := strings.NewReplacer("VERSION", r.version, "UPLOAD", upload, "PARTS", parts).Replace
					r.denyPending(c.action, cmp.Or(c.key, existingTag))

					r.retagAfterLookup(scan)
					method, target, _ := strings.Cut(fill(c.request), " ")
					a := r.request(nobody, method, "/photos/"+target, []byte(fill(c.body)), c.header...)

					if scan == "harmless" {
						if a.StatusCode >= http.StatusBadRequest || strings.Contains(a.body, "<Error>") {
							t.Errorf("got %s %s, want success", a.Status, a.body)
						}
						return
					}
					if a.StatusCode != http.StatusForbidden && !strings.Contains(a.body, "AccessDenied") {
						t.Errorf("got %s %s, want AccessDenied", a.Status, a.body)
					}
					r.wantTags("after the denial", "/photos/k?tagging", "scan", "pending")
				})
			}
		}
	}
}

func TestWebsiteChecksTheVersionServed(t *testing.T) {
	r := startTagRace(t, objects.Unversioned)
	r.denyPending("s3:GetObject", existingTag)
	r.rows.afterGet.Store(new(func() { r.overwrite("pending") }))

	_, problem := r.api.ServeWebsiteObject(t.Context(), &httpd.Request{Method: http.MethodHead}, bucket, "k")
	if problem == nil || problem.Status != http.StatusForbidden {
		t.Errorf("got %v, want 403", problem)
	}
}

func TestListedMetadataChecksTheVersionRead(t *testing.T) {
	r := startTagRace(t, objects.Unversioned)
	r.denyPending("s3:GetObject*", existingTag)
	r.retagAfterLookup("pending")

	a := r.request(nobody, "GET", "/photos?list-type=2&metadata=true&prefix=k", nil)
	if a.StatusCode != http.StatusOK || strings.Contains(a.body, "pending") {
		t.Errorf("got %s %s, want a listing without the tags", a.Status, a.body)
	}
}

func TestGovernanceBypassChecksTheVersionDeleted(t *testing.T) {
	r := startTagRace(t, objects.Enabled)
	r.wants("versioning", r.request(owner, "PUT", "/photos?versioning", []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")), http.StatusOK)
	r.wants("lock", r.request(owner, "PUT", "/photos?object-lock", []byte("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")), http.StatusOK)
	r.wants("retain", r.request(owner, "PUT", "/photos/k?retention", retained("GOVERNANCE", time.Now().Add(time.Hour))), http.StatusOK)
	r.denyPending("s3:BypassGovernanceRetention", existingTag)
	r.retagAfterLookup("pending")

	r.wants("bypass", r.request(nobody, "DELETE", "/photos/k?versionId="+r.version, nil, "X-Amz-Bypass-Governance-Retention", "true"), http.StatusForbidden)
	r.wantTags("after the denial", "/photos/k?tagging", "scan", "pending")
}

func TestObjectACLAndTagsComeFromOneVersion(t *testing.T) {
	r := startTagRace(t, objects.Unversioned)
	r.wants("enable ACLs", r.request(owner, "PUT", "/photos?ownershipControls",
		[]byte("<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>")), http.StatusOK)
	r.allow(`{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*","Condition":{"StringEquals":{"s3:ExistingObjectTag/scan":"clean"}}}`)

	for _, next := range []struct {
		scan, acl string
		status    int
	}{{"pending", "public-read", http.StatusOK}, {"clean", "private", http.StatusOK}, {"pending", "private", http.StatusForbidden}} {
		r.rows.afterGet.Store(new(func() { r.overwrite(next.scan, "X-Amz-Acl", next.acl) }))
		r.wants(next.scan+" and "+next.acl, r.unsigned("GET", "/photos/k", ""), next.status)
	}
}

func TestNewTagConditionStopsABlindWrite(t *testing.T) {
	for scan, status := range map[string]int{"pending": http.StatusForbidden, "harmless": http.StatusOK} {
		r := startTagRace(t, objects.Unversioned)
		r.denyPending("s3:GetObject", existingTag)
		r.rows.beforePut.Store(new(func() {
			r.denyPending("s3:PutObject", existingTag)
			r.dir.revision.Add(1)
			r.retagAfterLookup(scan)
		}))

		r.wants(scan, r.request(nobody, "PUT", "/photos/k", []byte("new")), status)
	}
}

func TestLocksFormsArchivesAndReplicasCheckTheVersionInUse(t *testing.T) {
	const replica = "/photos/k?versionId=" + uuidA
	hold := []byte("<LegalHold><Status>ON</Status></LegalHold>")
	retention := retained("GOVERNANCE", soon)
	request := func(method, target string, body []byte, header ...string) func(*tagRace) *answer {
		return func(r *tagRace) *answer { return r.request(nobody, method, target, body, header...) }
	}

	for name, send := range map[string]func(*tagRace) *answer{
		"put retention":  request("PUT", "/photos/k?retention", retention),
		"put legal hold": request("PUT", "/photos/k?legal-hold", hold),
		"get retention":  request("GET", "/photos/k?retention", nil),
		"get legal hold": request("GET", "/photos/k?legal-hold", nil),
		"archive":        request("PUT", "/photos/"+archiveKey, tarred(t, "k", "new"), unpack, "true"),
		"put replica":    request("PUT", replica, []byte("a"), replicaOf(1)...),
		"alter replica":  request("PUT", replica, nil, replicaOf(1, "X-Amz-Copy-Source", replica, "X-Amz-Tagging-Directive", "REPLACE")...),
		"delete replica": request("DELETE", replica, nil, replicaOf(1)...),
		"replica marker": request("DELETE", "/photos/k?versionId="+uuidB, nil, replicaOf(2, "X-Minio-Source-Deletemarker", "true")...),
		"form": func(r *tagRace) *answer {
			return r.post(bucket, append(signPolicy(nobody, soon, inPhotos, `{"key": "k"}`), "key", "k"), "file", "new")
		},
	} {
		for _, scan := range []string{"pending", "harmless"} {
			t.Run(name+", "+scan, func(t *testing.T) {
				t.Parallel()
				r := startTagRace(t, objects.Enabled)
				r.dir.buckets[bucket].Versioning = setting.Enabled
				r.dir.buckets[bucket].ObjectLock = &setting.ObjectLock{}
				r.wants("delete", r.request(owner, "DELETE", "/photos/k?versionId="+r.version, nil), http.StatusNoContent)
				r.replicate("PUT", uuidA, "a", replicaOf(1)...)
				if strings.HasPrefix(name, "get") {
					r.wants("retain", r.request(owner, "PUT", "/photos/k?retention", retention), http.StatusOK)
					r.wants("hold", r.request(owner, "PUT", "/photos/k?legal-hold", hold), http.StatusOK)
				}
				r.denyPending("s3:*", existingTag)
				r.retagAfterLookup(scan)

				a := send(r)
				if scan == "pending" {
					r.wants(name, a, http.StatusForbidden)
					r.wantTags("after the denial", "/photos/k?tagging", "scan", "pending")
				} else if a.StatusCode >= http.StatusBadRequest {
					t.Errorf("got %s %s, want success", a.Status, a.body)
				}
			})
		}
	}
}

// Completing a replica that the object already has changes the tags and locks of that version.
func TestDuplicateMultipartReplicaChecksTheVersionChanged(t *testing.T) {
	for scan, status := range map[string]int{"pending": http.StatusForbidden, "harmless": http.StatusOK} {
		r := startTagRace(t, objects.Enabled)
		r.wants("replicate", r.inParts(uuidA, "a", owner, replicaOf(1)...), http.StatusOK)
		r.wants("tag", r.request(owner, "PUT", "/photos/k?tagging&versionId="+uuidA, tagged("scan", scan)), http.StatusOK)
		r.denyPending("s3:*", existingTag)

		r.wants(scan, r.inParts(uuidA, "a", nobody, replicaOf(1)...), status)
	}
}
