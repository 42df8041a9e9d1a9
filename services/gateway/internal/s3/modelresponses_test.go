package s3_test

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
)

// absentMembers matches the response members, as Operation.Field.Field, that TestModelResponses
// does not expect, and gives the reason.
var absentMembers = map[string]string{
	`\.RequestCharged$`:                 "nobody is charged",
	`\.(Restore|ArchiveStatus)`:         "there is one storage class",
	`\.(SSEKMS\w+|BucketKeyEnabled)$`:   "this gateway has no keyring",
	`\.ReplicationStatus$`:              "this gateway has no replication target",
	`^(Get|Head)\w+\.DeleteMarker$`:     "it comes with an error, for which the SDK has no output",
	`\.Owner\.DisplayName$`:             "AWS no longer sends it",
	`^\w+ObjectAnnotations?\.`:          "no object has annotations",
	`EventHold`:                         "there are no event holds",
	`\.MissingMeta$`:                    "all metadata fits into headers",
	`\.BucketLocation|^PutObject\.Size`: "S3 has it for directory buckets only",
	`^(Get|List)(Bucket[A-Z]|PublicAccessBlock|Object(Acl|LockConf))`:                                       "a stored document, which has its own read-back test",
	`^((Abort|Create)MultipartUpload|ListMultipartUploads.Uploads|ListParts|UploadPart(Copy)?)\.VersionId$`: "the version id is reported when the upload completes",
}

// responseMembers records the members that the SDK has found in responses.
type responseMembers map[string]bool

func (seen responseMembers) record(name string, v reflect.Value) {
	if v.IsZero() {
		return
	}

	seen[name] = true
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Slice:
		for _, element := range v.Seq2() {
			seen.record(name, element)
		}
	case reflect.Struct:
		for f, field := range v.Fields() {
			if f.IsExported() {
				seen.record(name+"."+f.Name, field)
			}
		}
	}
}

func (seen responseMembers) install(s *middleware.Stack) error {
	return s.Initialize.Add(middleware.InitializeMiddlewareFunc("Record",
		func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
			out, metadata, err := next.HandleInitialize(ctx, in)
			if err == nil {
				seen.record(s.ID(), reflect.ValueOf(out.Result))
			}
			return out, metadata, err
		}), middleware.Before)
}

// inputs are values for the fields of SDK inputs, by name.
type inputs map[string]any

// perform calls each operation with those of the fields that its input has, and returns the last
// output. Later fields replace earlier ones.
func perform(t *testing.T, c *sdk.Client, ops string, all ...inputs) (output any) {
	t.Helper()
	for op := range strings.FieldsSeq(ops) {
		in := newInput(op)
		for _, some := range slices.Concat(all, []inputs{{"Body": strings.NewReader("content")}}) {
			for name, value := range some {
				field := in.Elem().FieldByName(name)
				if text, ok := value.(string); ok && field.IsValid() {
					setMember(field, nil, text)
				} else if field.IsValid() {
					field.Set(reflect.ValueOf(value))
				}
			}
		}

		out := reflect.ValueOf(c).MethodByName(op).Call([]reflect.Value{reflect.ValueOf(ctx), in})
		if !out[1].IsNil() {
			t.Fatal(out[1])
		}
		output = out[0].Interface()
	}
	return output
}

// TestModelResponses uses every feature of objects, and checks that each response member of the SDK
// has appeared or is listed in absentMembers.
func TestModelResponses(t *testing.T) {
	with, seen := versioned(), responseMembers{}
	with.disksEncrypted, with.behindTLS = true, true
	e := start(t, with)
	c := e.client(owner, sdk.WithAPIOptions(seen.install))
	delete(e.dir.buckets, bucket)
	perform(t, c, "CreateBucket HeadBucket", inputs{"ObjectLockEnabledForBucket": new(true)})
	perform(t, c, lifecycle, inputs{"LifecycleConfiguration": &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{{
		Status: "Enabled", Filter: &types.LifecycleRuleFilter{}, Expiration: &types.LifecycleExpiration{Days: new(int32(9))},
		AbortIncompleteMultipartUpload: &types.AbortIncompleteMultipartUpload{DaysAfterInitiation: new(int32(9))},
	}}}})
	key := make([]byte, 32)
	digest, encode := md5.Sum(key), base64.StdEncoding.EncodeToString
	exerciseObjects(t, c, inputs{"SSECustomerAlgorithm": "AES256", "SSECustomerKey": encode(key), "SSECustomerKeyMD5": encode(digest[:])})
	exerciseObjects(t, c, inputs{"ServerSideEncryption": "AES256"})
	e.wants("a second bucket", e.request(owner, "PUT", "/photos2", nil), http.StatusOK)
	exerciseListings(t, c)

	// One function writes the checksums of all algorithms.
	algorithm := regexp.MustCompile(`Checksum(CRC|SHA|MD5|XXH)\w*$`)
	used := map[string]bool{}
	for _, row := range model {
		if row.class != served || row.members != "" {
			continue
		}
		for op := range strings.FieldsSeq(row.ops) {
			for _, path := range fieldPaths(reflect.ValueOf(c).MethodByName(op).Type().Out(0), []string{op}) {
				name := algorithm.ReplaceAllString(strings.Join(path, "."), "ChecksumCRC32")
				if seen[name] || path[1] == "ResultMetadata" {
					continue
				}
				for pattern := range absentMembers {
					if regexp.MustCompile(pattern).MatchString(name) {
						seen[name], used[pattern] = true, true
					}
				}
				if !seen[name] {
					t.Errorf("no response had %s", name)
				}
			}
		}
	}
	for pattern := range absentMembers {
		if !used[pattern] {
			t.Errorf("%s matches no absent member", pattern)
		}
	}
}

// exerciseObjects writes and reads objects that have all attributes.
func exerciseObjects(t *testing.T, c *sdk.Client, encryption inputs) {
	later := new(time.Now().Add(time.Hour))
	all := inputs{
		"CacheControl": "no-cache", "ContentDisposition": "inline", "ContentEncoding": "br", "ContentLanguage": "de", "Expires": later,
		"Metadata": map[string]string{"a": "b"}, "Tagging": "a=b", "StorageClass": "STANDARD_IA", "WebsiteRedirectLocation": "/other",
		"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": later, "ObjectLockLegalHoldStatus": "ON",
		"ChecksumAlgorithm": "CRC32", "ChecksumMode": "ENABLED", "CopySource": bucket + "/dir/source", "ObjectAttributes": types.ObjectAttributes("").Values(),
	}

	perform(t, c, "PutObject", inputs{"Key": "dir/source"})
	perform(t, c, "CopyObject PutObject GetObject HeadObject", all, encryption)
	all["UploadId"] = perform(t, c, "CreateMultipartUpload", all, encryption).(*sdk.CreateMultipartUploadOutput).UploadId
	all["PartNumber"] = new(int32(1))
	part := perform(t, c, "UploadPartCopy UploadPart", all, encryption).(*sdk.UploadPartOutput)
	all["MultipartUpload"] = &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: new(int32(1)), ETag: part.ETag, ChecksumCRC32: part.ChecksumCRC32}}}
	perform(t, c, "ListParts CompleteMultipartUpload GetObject HeadObject GetObjectAttributes GetObjectRetention GetObjectLegalHold GetObjectTagging", all, encryption)
	perform(t, c, "PutObjectTagging DeleteObjectTagging", inputs{"Tagging": &types.Tagging{TagSet: []types.Tag{}}})
}

// exerciseListings deletes objects, and requests complete and truncated listings.
func exerciseListings(t *testing.T, c *sdk.Client) {
	locked := perform(t, c, "HeadObject").(*sdk.HeadObjectOutput).VersionId
	marker := perform(t, c, "DeleteObject", inputs{"Key": "gone"}).(*sdk.DeleteObjectOutput).VersionId
	perform(t, c, "DeleteObjects", inputs{"Delete": &types.Delete{Objects: []types.ObjectIdentifier{
		{Key: new("k"), VersionId: locked}, {Key: new("gone"), VersionId: marker}, {Key: new("hidden")},
	}}})
	for _, key := range []string{"b", "dir/b"} {
		perform(t, c, "PutObject CreateMultipartUpload", inputs{"Key": key, "ChecksumAlgorithm": "CRC32"})
	}

	const listings = "ListObjects ListObjectVersions ListMultipartUploads ListObjectsV2"
	all, one := inputs{"Delimiter": "/", "EncodingType": "url", "FetchOwner": new(true), "StartAfter": "a"}, new(int32(1))
	perform(t, c, listings, all)
	perform(t, c, listings, inputs{"Prefix": "dir/"})
	page := perform(t, c, listings, all, inputs{"MaxKeys": one, "MaxUploads": one}).(*sdk.ListObjectsV2Output)
	perform(t, c, "ListObjectsV2", all, inputs{"ContinuationToken": page.NextContinuationToken})
	perform(t, c, "ListBuckets", inputs{"MaxBuckets": one, "Prefix": "p"})
}
