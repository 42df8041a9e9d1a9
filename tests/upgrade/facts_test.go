package upgrade

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// store is a running server of any version.
type store struct {
	t              *testing.T
	s3, k2v, admin string
}

func (s *store) client() *s3.Client { return harness.SDK(s.s3) }

func (s *store) items(bucket string) *k2v.Client {
	s.t.Helper()
	c, err := k2v.New(k2v.Options{Endpoint: s.k2v, Region: harness.Region, Bucket: bucket, AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey})
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

func (s *store) call(method, path string, in, out any) {
	s.t.Helper()
	if err := harness.AdminCall(s.admin, method, "/v2/"+path, in, out); err != nil {
		s.t.Fatal(err)
	}
}

// facts describes everything that users can see in a store, as JSON values by name.
type facts map[string]json.RawMessage

func (f facts) add(t *testing.T, name string, v any) {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	f[name] = b
}

// differences compares the recorded state f with the given current state. An entry may have gained
// fields, but no entry may be added, missing or changed.
func (f facts) differences(now facts) (wrong []string) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		var was, is any
		if json.Unmarshal(f[name], &was) != nil || json.Unmarshal(now[name], &is) != nil || !covers(is, was) {
			wrong = append(wrong, fmt.Sprintf("%s: %.2000s instead of %.2000s", name, now[name], f[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if f[name] == nil {
			wrong = append(wrong, fmt.Sprintf("%s was not there: %.300s", name, now[name]))
		}
	}
	return wrong
}

// backedUpBy returns the part of f that a backup of the given release contains. No backup has
// unfinished uploads or K2V causality tokens, and those before release 1.0 have only current versions.
func (f facts) backedUpBy(t *testing.T, commit string) facts {
	t.Helper()
	currentOnly := commit == release02 || commit == release03
	kept := facts{}
	for name, value := range f {
		switch kind, _, _ := strings.Cut(name, " "); kind {
		case "upload":
		case "bucket":
			var info map[string]any
			require.NoError(t, json.Unmarshal(value, &info))
			maps.DeleteFunc(info, func(field string, _ any) bool {
				return strings.HasPrefix(field, "unfinished") || currentOnly && strings.HasPrefix(field, "noncurrent")
			})
			kept.add(t, name, info)
		case "item":
			var valuesAndToken []any
			require.NoError(t, json.Unmarshal(value, &valuesAndToken))
			kept.add(t, name, valuesAndToken[0])
		case "version", "delete":
			if !currentOnly {
				kept[name] = value
			}
		default:
			kept[name] = value
		}
	}
	return kept
}

// covers reports whether the first JSON value contains everything in the second JSON value. Bucket
// ids may have gained trailing zeros since the first release.
func covers(is, was any) bool {
	switch was := was.(type) {
	case string:
		longer, ok := is.(string)
		return ok && (longer == was || len(was) == 32 && longer == was+strings.Repeat("0", len(was)))
	case map[string]any:
		is, ok := is.(map[string]any)
		for k, v := range was {
			ok = ok && covers(is[k], v)
		}
		return ok
	case []any:
		is, ok := is.([]any)
		ok = ok && len(is) == len(was)
		for i := range was {
			ok = ok && covers(is[i], was[i])
		}
		return ok
	}
	return is == was
}

// look describes all buckets, objects, uploads, K2V items, access keys and tokens. The objects
// written by store.load are skipped.
func (s *store) look(ctx context.Context) facts {
	s.t.Helper()
	f := s.describeAccess()
	for _, b := range s.listBuckets() {
		s.lookInto(ctx, f, b.Names[0])
		if b.Names[0] == versionedBucket {
			s.describeVersions(ctx, f)
		}
	}
	return f
}

type listedBucket struct {
	ID    string
	Names []string `json:"globalAliases"`
}

func (s *store) listBuckets() (buckets []listedBucket) {
	s.t.Helper()
	s.call(http.MethodGet, "ListBuckets", nil, &buckets)
	return buckets
}

// describeAccess describes the buckets, access keys and tokens, for which it needs no access key.
func (s *store) describeAccess() facts {
	s.t.Helper()
	f := facts{}
	for _, b := range s.listBuckets() {
		var info map[string]any
		s.call(http.MethodGet, "GetBucketInfo?id="+b.ID, nil, &info)
		for _, counted := range []string{"objects", "bytes"} {
			delete(info, counted)
		}
		f.add(s.t, "bucket "+b.Names[0], info)
	}

	var keys []struct{ ID string }
	s.call(http.MethodGet, "ListKeys", nil, &keys)
	for _, k := range keys {
		var info any
		s.call(http.MethodGet, "GetKeyInfo?showSecretKey=true&id="+k.ID, nil, &info)
		f.add(s.t, "key "+k.ID, info)
	}

	var tokens []map[string]any
	s.call(http.MethodGet, "ListAdminTokens", nil, &tokens)
	for _, token := range tokens {
		f.add(s.t, fmt.Sprint("token ", token["name"]), token)
	}
	return f
}

func (s *store) lookInto(ctx context.Context, f facts, bucket string) {
	s.t.Helper()
	c, name := s.client(), aws.String(bucket)
	for pages := s3.NewListObjectsV2Paginator(c, &s3.ListObjectsV2Input{Bucket: name}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			s.t.Fatal(err)
		}
		for _, o := range page.Contents {
			if !strings.HasPrefix(*o.Key, loaded) {
				f.add(s.t, "object "+bucket+"/"+*o.Key, s.object(ctx, c, bucket, *o.Key))
			}
		}
	}

	uploads, err := c.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: name})
	if err != nil {
		s.t.Fatal(err)
	}

	for _, u := range uploads.Uploads {
		parts, err := c.ListParts(ctx, &s3.ListPartsInput{Bucket: name, Key: u.Key, UploadId: u.UploadId})
		if err != nil {
			s.t.Fatal(err)
		}
		about := []any{u.UploadId, u.Initiated.Truncate(time.Second), u.ChecksumAlgorithm, u.ChecksumType}
		for _, p := range parts.Parts {
			about = append(about, []any{p.PartNumber, p.Size, p.ETag, p.ChecksumSHA256, p.LastModified.Truncate(time.Second)})
		}
		f.add(s.t, "upload "+bucket+"/"+*u.Key, about)
	}

	for item, err := range s.items(bucket).Partitions(ctx, k2v.IndexQuery{}) {
		if err != nil {
			s.t.Fatal(err)
		}
		f.add(s.t, "partition "+bucket+"/"+item.Key, item)
		s.partition(ctx, f, bucket, item.Key)
	}
}

func (s *store) partition(ctx context.Context, f facts, bucket, partition string) {
	s.t.Helper()
	for item, err := range s.items(bucket).Items(ctx, k2v.Query{PartitionKey: partition}) {
		if err != nil {
			s.t.Fatal(err)
		}
		sums := []string{}
		for _, v := range item.Values {
			sums = append(sums, fmt.Sprintf("%d %x", len(v), sha256.Sum256(v)))
		}
		slices.Sort(sums)
		f.add(s.t, "item "+bucket+"/"+partition+"/"+item.SortKey, []any{sums, item.Token})
	}
}

// object describes an object's metadata and content hash.
func (s *store) object(ctx context.Context, c *s3.Client, bucket, key string) any {
	s.t.Helper()
	out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key, ChecksumMode: "ENABLED"})
	if err != nil {
		s.t.Fatalf("%s/%s: %v", bucket, key, err)
	}
	defer out.Body.Close()

	h := sha256.New()
	n, err := io.Copy(h, out.Body)
	if err != nil {
		s.t.Fatalf("%s/%s: %v", bucket, key, err)
	}

	return map[string]any{
		"size": n, "sha256": fmt.Sprintf("%x", h.Sum(nil)), "etag": out.ETag, "modified": out.LastModified, "metadata": out.Metadata,
		"type": out.ContentType, "cache": out.CacheControl, "disposition": out.ContentDisposition, "encoding": out.ContentEncoding, "class": out.StorageClass,
		"crc32": out.ChecksumCRC32, "crc32c": out.ChecksumCRC32C, "crc64": out.ChecksumCRC64NVME, "sha1": out.ChecksumSHA1, "sha": out.ChecksumSHA256, "of": out.ChecksumType,
	}
}
