package s3_test

import (
	"bytes"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

const (
	uuidA = "0a8f3a0e-5a51-4c0b-9d1c-6f0f1b6c7a01"
	uuidB = "1b8f3a0e-5a51-4c0b-9d1c-6f0f1b6c7a02"
	uuidC = "2c8f3a0e-5a51-4c0b-9d1c-6f0f1b6c7a03"
)

// replicaTarget returns a test server whose bucket has versioning and Object Lock enabled.
func replicaTarget(t *testing.T, cfg storeConfig) *edge {
	cfg.MinPartBytes = 1
	if cfg.Versioning == nil {
		cfg.Versioning = func(object.BucketID) objects.Versioning { return objects.Enabled }
	}
	e := start(t, setup{store: newStore(metatest.NewRows(), blocktest.NewStore(), slog.New(slog.DiscardHandler), cfg)})
	b := e.dir.buckets[bucket]
	b.Versioning, b.ObjectLock = setting.Enabled, &setting.ObjectLock{}
	return e
}

// replicaOf returns the headers of a replica whose source was written on the given day of January
// 2020.
func replicaOf(day int, more ...string) []string {
	written := time.Date(2020, 1, day, 0, 0, 0, 123456789, time.UTC).Format(time.RFC3339Nano)
	return append([]string{"X-Minio-Source-Replication-Request", "true", "X-Minio-Source-Mtime", written}, more...)
}

func (e *edge) replicate(method, id, body string, header ...string) *answer {
	e.t.Helper()
	a := e.request(owner, method, "/photos/k?versionId="+id, []byte(body), header...)
	if a.StatusCode >= 300 {
		e.t.Fatalf("%s %s: %d %s", method, id, a.StatusCode, a.body)
	}
	return a
}

func elements(body, name string) (all []string) {
	for _, m := range regexp.MustCompile("<"+name+">([^<]*)<").FindAllStringSubmatch(body, -1) {
		all = append(all, m[1])
	}
	return all
}

func (e *edge) wantVersions(ids ...string) {
	e.t.Helper()
	got := elements(e.request(owner, "GET", "/photos?versions", nil).body, "VersionId")
	if strings.Join(got, " ") != strings.Join(ids, " ") {
		e.t.Fatalf("the versions are %q, want %q", got, ids)
	}
}

// inParts uploads a replica as a multipart upload with one part. The given access key signs
// CompleteMultipartUpload.
func (e *edge) inParts(id, body string, completer catalog.Key, header ...string) *answer {
	e.t.Helper()
	upload := elements(e.request(owner, "POST", "/photos/k?uploads&versionId="+id, nil, replicaOf(1)[:2]...).body, "UploadId")[0]
	etag := e.request(owner, "PUT", "/photos/k?partNumber=1&uploadId="+upload, []byte(body)).Header.Get("ETag")
	return e.request(completer, "POST", "/photos/k?uploadId="+upload,
		[]byte("<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>"), header...)
}

func TestReplicasKeepIDsAndOrder(t *testing.T) {
	e := replicaTarget(t, storeConfig{})
	const ofHangar, etag = "fffa64e3202e5fff" + "0123456789abcdef", "00112233445566778899aabbccddeeff" // the version id encodes 2 January
	local := e.request(owner, "PUT", "/photos/k", []byte("local")).Header.Get("X-Amz-Version-Id")
	for range 2 {
		e.replicate("PUT", uuidA, "a", replicaOf(5, "X-Minio-Source-Etag", etag)...)
		e.replicate("DELETE", uuidB, "", replicaOf(6, "X-Minio-Source-Deletemarker", "true")...)
		e.replicate("PUT", ofHangar, "h", replicaOf(9)...)
		if a := e.inParts(uuidC, "c", owner, replicaOf(4)...); a.Header.Get("X-Amz-Version-Id") != uuidC {
			t.Fatalf("in parts: %d %s", a.StatusCode, a.body)
		}
		e.replicate("PUT", "null", "n", replicaOf(3)...)
		e.wantVersions(local, uuidB, uuidA, uuidC, "null", ofHangar)
	}
	a := e.replicate("GET", uuidA, "")
	if h := a.Header; a.body != "a" || h.Get("ETag") != `"`+etag+`"` || h.Get("X-Amz-Replication-Status") != "REPLICA" || h.Get("Last-Modified") != "Sun, 05 Jan 2020 00:00:00 GMT" {
		t.Errorf("the replica is %q with %v", a.body, h)
	}
	if a := e.replicate("GET", "fffa64e3-202e-5fff-0123-456789abcdef", ""); a.body != "h" {
		t.Errorf("by the id as MinIO writes it: %q", a.body)
	}
	if status := e.replicate("HEAD", local, "").Header.Get("X-Amz-Replication-Status"); status != "" {
		t.Errorf("a version written here is a %s", status)
	}
	for id, body := range map[string]string{uuidA: "other", uuidB: "", uuidC: "x", local: "LOCAL"} {
		e.request(owner, "PUT", "/photos/k?versionId="+id, []byte(body), replicaOf(5)...).want(t, "other content for "+id, 409, "ReplicaConflict")
	}

	// A listing continues after a version that was deleted between two pages.
	next := elements(e.request(owner, "GET", "/photos?versions&max-keys=3", nil).body, "NextVersionIdMarker")[0]
	e.replicate("DELETE", uuidA, "", replicaOf(7)...)
	if got := elements(e.request(owner, "GET", "/photos?versions&key-marker=k&version-id-marker="+next, nil).body, "VersionId"); len(got) != 3 || got[0] != uuidC {
		t.Errorf("the second page has %q", got)
	}
	page := e.request(owner, "GET", "/photos?versions&key-marker=k&version-id-marker="+uuidA, nil).body
	if elements(page, "VersionId")[0] != local || elements(page, "IsLatest")[0] != "true" {
		t.Errorf("a list that begins anew hides which version is the latest: %s", page)
	}
	e.replicate("DELETE", uuidB, "", replicaOf(8, "X-Minio-Source-Deletemarker", "true")...) // as MinIO removes a marker
	e.replicate("DELETE", uuidA, "", replicaOf(7)...)
	e.wantVersions(local, uuidC, "null", ofHangar)
}

// MinIO sends the checksum of a multipart object with every request, and never names the algorithm.
func TestMultipartReplicaWithChecksumFromMinIO(t *testing.T) {
	const ofPart, ofObject = "/sUwqQ==", "oNXHnA==-1"
	e := replicaTarget(t, storeConfig{})
	header := replicaOf(1, "X-Amz-Checksum-Type", "COMPOSITE", "X-Amz-Checksum-Crc32", ofObject)
	upload := elements(e.replicate("POST", uuidA+"&uploads", "", header...).body, "UploadId")[0]
	part := e.request(owner, "PUT", "/photos/k?partNumber=1&uploadId="+upload, []byte("content"), "X-Amz-Checksum-Type", "COMPOSITE", "X-Amz-Checksum-Crc32", ofPart)

	parts := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + part.Header.Get("ETag") + "</ETag>" +
		"<ChecksumCRC32>" + ofPart + "</ChecksumCRC32></Part></CompleteMultipartUpload>"
	if a := e.request(owner, "POST", "/photos/k?uploadId="+upload, []byte(parts), header...); a.StatusCode != http.StatusOK {
		t.Fatalf("completing the replica: got %d %s, want 200", a.StatusCode, a.body)
	}
	if got := e.replicate("GET", uuidA, "").body; got != "content" {
		t.Errorf("got the content %q, want content", got)
	}
}

func TestReplicaSentConcurrentlyIsStoredOnce(t *testing.T) {
	e := replicaTarget(t, storeConfig{})
	body := bytes.Repeat([]byte("long "), 20_000)
	var senders sync.WaitGroup
	for range 8 {
		senders.Go(func() {
			if a := e.request(owner, "PUT", "/photos/k?versionId="+uuidA, body, replicaOf(1)...); a.StatusCode != http.StatusOK {
				t.Errorf("got %d %s; want status 200", a.StatusCode, a.body)
			}
		})
	}
	senders.Wait()
	e.replicate("PUT", uuidB, "newer", replicaOf(2)...)
	e.wantVersions(uuidB, uuidA)
	if got := e.replicate("GET", uuidA, "").body; got != string(body) {
		t.Errorf("the version has %d bytes", len(got))
	}
}

func TestReplicasReplaceNoNullVersion(t *testing.T) {
	var mode atomic.Int32
	e := replicaTarget(t, storeConfig{Versioning: func(object.BucketID) objects.Versioning { return objects.Versioning(mode.Load()) }})
	e.request(owner, "PUT", "/photos/k", []byte("ours"))
	e.request(owner, "PUT", "/photos/k?versionId=null", []byte("theirs"), replicaOf(1)...).want(t, "without versioning", 400, "InvalidRequest")
	mode.Store(int32(objects.Enabled))
	theirs := e.replicate("PUT", "null", "theirs", replicaOf(1)...).Header.Get("X-Amz-Version-Id")
	e.replicate("PUT", "null", "theirs", replicaOf(1)...)
	e.replicate("DELETE", "null", "", replicaOf(2)...)
	e.wantVersions("null", theirs)
	if ours, old := e.replicate("GET", "null", "").body, e.replicate("GET", theirs, "").body; ours != "ours" || old != "theirs" {
		t.Errorf("the versions are %q and %q", ours, old)
	}
}

// A copy that took its time from a response header has whole seconds.
func TestNullReplicasOfOneSecondDifferByContent(t *testing.T) {
	e := replicaTarget(t, storeConfig{})
	truncated := []string{"X-Minio-Source-Replication-Request", "true", "X-Minio-Source-Mtime", "2020-01-01T00:00:00Z"}
	e.replicate("PUT", "null", "ours", replicaOf(1)...)
	e.replicate("PUT", "null", "ours", truncated...)
	e.wantVersions("null")

	other := e.replicate("PUT", "null", "mine", truncated...).Header.Get("X-Amz-Version-Id")
	e.replicate("PUT", "null", "mine", truncated...)
	e.wantVersions("null", other)
	if newer, older := e.replicate("GET", "null", "").body, e.replicate("GET", other, "").body; newer != "ours" || older != "mine" {
		t.Errorf("got the versions %q and %q, want ours and mine", newer, older)
	}
}

func TestReplicasNeedReplicationPermission(t *testing.T) {
	e := replicaTarget(t, storeConfig{})
	writer := catalog.Key{ID: "GKWRITER0001", Secret: "writer-secret"}
	e.dir.keys[writer.ID] = &writer
	e.dir.buckets[bucket].Keys[writer.ID] = catalog.Permission{Read: true, Write: true}
	e.replicate("PUT", uuidA, "a", replicaOf(1)...)
	type request struct {
		method, target string
		header         []string
	}
	all := map[string]request{
		"a version": {"PUT", "?versionId=" + uuidB, replicaOf(2, "X-Amz-Tagging", "a=b")},
		"an upload": {"POST", "?uploads&versionId=" + uuidB, replicaOf(2)},
		"tags":      {"PUT", "?versionId=" + uuidA, replicaOf(1, "X-Amz-Copy-Source", "photos/k?versionId="+uuidA, "X-Amz-Tagging-Directive", "REPLACE")},
		"a marker":  {"DELETE", "?versionId=" + uuidC, replicaOf(3, "X-Minio-Source-Deletemarker", "true")},
		"a removal": {"DELETE", "?versionId=" + uuidA, replicaOf(4)},
	}
	check := func(who catalog.Key, status int, code string) {
		for name, r := range all {
			e.request(who, r.method, "/photos/k"+r.target, nil, append(r.header, "X-Minio-Source-Replication-Check", "true")...).want(t, name, status, code)
		}
	}
	for name, r := range all {
		e.request(writer, r.method, "/photos/k"+r.target, nil, r.header...).want(t, name, 403, "AccessDenied")
	}
	check(writer, 403, "AccessDenied")
	check(owner, 400, "ReplicationPermissionCheck")
	e.inParts(uuidB, "b", writer).want(t, "a writer ends the upload of a replica", 403, "AccessDenied")
	e.inParts(uuidB, "b", writer, replicaOf(2)...).want(t, "a writer ends the upload as a replica", 403, "AccessDenied")
	e.request(owner, "PUT", "/photos/k?versionId="+uuidB, nil).want(t, "an id without the header", 400, "InvalidArgument")

	link := sigv4.Request{Method: "DELETE", RawPath: "/photos/k", RawQuery: "versionId=" + uuidC, Host: e.addr}
	sigv4.Signer{KeyID: owner.ID, Secret: owner.Secret, Region: region, Service: "s3"}.Presign(&link, time.Minute, time.Now())
	r := require.Value(http.NewRequest(link.Method, "http://"+e.addr+link.RawPath+"?"+link.RawQuery, nil))(t)
	for h := all["a marker"].header; len(h) > 0; h = h[2:] {
		r.Header.Set(h[0], h[1])
	}
	e.send(r).want(t, "a link of an owner", 403, "AccessDenied")

	e.allow(`{"Effect":"Allow","Principal":{"AWS":"` + writer.ID + `"},"Action":["s3:ReplicateObject","s3:ReplicateTags","s3:ReplicateDelete"],"Resource":"arn:aws:s3:::photos/*"}`)
	check(writer, 400, "ReplicationPermissionCheck")
	e.wantVersions(uuidA)
}

func TestReplicasRespectLocksAndQuotas(t *testing.T) {
	e := replicaTarget(t, storeConfig{Limits: func(object.BucketID) quota.Limits { return quota.Limits{Bytes: new(int64(100_000))} }})
	until := func(d time.Duration) []string {
		return []string{"X-Amz-Object-Lock-Mode", "GOVERNANCE", "X-Amz-Object-Lock-Retain-Until-Date", time.Now().Add(d).UTC().Format(time.RFC3339)}
	}
	long := strings.Repeat("x", 60_000)
	first := e.replicate("PUT", uuidA, long, replicaOf(1, until(time.Hour)...)...)
	e.replicate("PUT", uuidC, "", replicaOf(1, until(-time.Hour)...)...)
	retained := e.replicate("HEAD", uuidA, "").Header.Get("X-Amz-Object-Lock-Retain-Until-Date")

	now := time.Now().Format(time.RFC3339Nano)
	e.replicate("PUT", uuidA, "", replicaOf(1, append(until(time.Minute),
		"X-Amz-Copy-Source", "photos/k?versionId="+uuidA, "X-Amz-Tagging-Directive", "REPLACE", "X-Amz-Tagging", "a=b",
		"X-Minio-Source-Replication-Tagging-Timestamp", now, "X-Minio-Source-Replication-Retention-Timestamp", now)...)...)
	h := e.replicate("HEAD", uuidA, "", "X-Amz-Tagging-Directive", "ACCESS").Header
	if h.Get("X-Amz-Tagging") != "a=b" || h.Get("X-Amz-Object-Lock-Retain-Until-Date") != retained {
		t.Errorf("after new tags and a shorter retention: %v", h)
	}
	if a := e.request(owner, "DELETE", "/photos/k?versionId="+uuidA, nil, replicaOf(2)...); a.StatusCode != http.StatusForbidden {
		t.Errorf("a retained version is removed: %d", a.StatusCode)
	}
	if a := e.request(owner, "PUT", "/photos/k?versionId="+uuidB, []byte(long), replicaOf(2)...); !strings.Contains(a.body, "Quota") {
		t.Errorf("past the quota: %d %s", a.StatusCode, a.body)
	}
	e.replicate("PUT", uuidA, long, replicaOf(1, "X-Minio-Source-Etag", first.Header.Get("ETag"))...) // needs no further quota
	e.wantVersions(uuidA, uuidC)
}

func TestReplicasThatAreRefused(t *testing.T) {
	e := replicaTarget(t, storeConfig{})
	for name, c := range map[string]struct {
		query  string
		header []string
		status int
		code   string
	}{
		"no id":        {"", replicaOf(1), 400, "InvalidArgument"},
		"no time":      {"?versionId=" + uuidA, replicaOf(1)[:2], 400, "InvalidArgument"},
		"far ahead":    {"?versionId=" + uuidA, append(replicaOf(1)[:3], "2200-01-01T00:00:00Z"), 400, "InvalidArgument"},
		"id far ahead": {"?versionId=fff00000000000010123456789abcdef", replicaOf(1), 400, "InvalidArgument"},
		"other id":     {"?versionId=3HL4kqtJlcpXroDTDmJ", replicaOf(1), 400, "InvalidArgument"},
		"ciphertext":   {"?versionId=" + uuidA, replicaOf(1, "X-Minio-Replication-Server-Side-Encryption-Sealed-Key", "x"), 501, "NotImplemented"},
		"other source": {"?versionId=" + uuidA, replicaOf(1, "X-Amz-Copy-Source", "photos/other", "X-Amz-Tagging-Directive", "REPLACE"), 400, "InvalidRequest"},
	} {
		e.request(owner, "PUT", "/photos/k"+c.query, nil, c.header...).want(t, name, c.status, c.code)
	}
	e.wantVersions()
}
