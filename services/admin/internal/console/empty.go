package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/forward"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

var (
	versionDeleted = ledger.Outcome{Status: ledger.Done, Reason: "deleted"}
	versionKept    = ledger.Outcome{Status: ledger.Failed, Reason: "not deleted"}
)

// Sender sends a request to a gateway.
type Sender func(*http.Request) (*http.Response, error)

// EmptyBucket permanently deletes one page of a bucket's versions and delete markers. It sends
// ordinary S3 requests and never bypasses retention, so Object Lock, policies, event notifications
// and the audit log apply. Errors: Invalid, Denied, Unavailable.
func EmptyBucket(ctx context.Context, send Sender, signer Credentials, id object.BucketID, after string) (out adminv2.EmptiedPage, err error) {
	client := s3.New(s3.Options{
		BaseEndpoint: new("http://" + forward.Host), UsePathStyle: true, Region: "us-east-1", // gateways accept any region
		Credentials: credentials.StaticCredentialsProvider{Value: signer}, HTTPClient: smithyhttp.ClientDoFunc(send),
	})

	bucket := id.Long()
	versions, next, err := listVersions(ctx, client, bucket, after)
	if err != nil {
		return out, err
	}

	var outcomes ledger.Ledger
	if err := deleteVersions(ctx, client, bucket, versions, &outcomes); err != nil {
		return out, err
	}
	return adminv2.EmptiedPage{Outcomes: outcomes.Report(), Next: next}, nil
}

// listVersions returns a page of versions and delete markers. A cursor is a version id, a space, and
// a URL-encoded key.
func listVersions(ctx context.Context, client *s3.Client, bucket, after string) (all []types.ObjectIdentifier, next string, err error) {
	in := &s3.ListObjectVersionsInput{Bucket: &bucket, EncodingType: types.EncodingTypeUrl}
	if after != "" {
		version, encoded, ok := strings.Cut(after, " ")
		key, err := url.QueryUnescape(encoded)
		if !ok || err != nil {
			return nil, "", fault.New(fault.Invalid, "the field after must be the field next of the previous page")
		}
		in.KeyMarker = &key
		if version != "" {
			in.VersionIdMarker = &version
		}
	}

	page, err := client.ListObjectVersions(ctx, in)
	if err != nil {
		return nil, "", gatewayError(err)
	}
	for _, v := range page.Versions {
		all = append(all, types.ObjectIdentifier{Key: v.Key, VersionId: v.VersionId})
	}
	for _, m := range page.DeleteMarkers {
		all = append(all, types.ObjectIdentifier{Key: m.Key, VersionId: m.VersionId})
	}
	for i := range all {
		key, err := url.QueryUnescape(aws.ToString(all[i].Key))
		if err != nil {
			return nil, "", err
		}
		all[i].Key = &key
	}

	if aws.ToBool(page.IsTruncated) {
		next = aws.ToString(page.NextVersionIdMarker) + " " + aws.ToString(page.NextKeyMarker)
	}
	return all, next, nil
}

func deleteVersions(ctx context.Context, client *s3.Client, bucket string, versions []types.ObjectIdentifier, outcomes *ledger.Ledger) error {
	var batch []types.ObjectIdentifier
	for _, v := range versions {
		if !strings.ContainsFunc(*v.Key, invalidInXML) {
			batch = append(batch, v)
			continue
		}

		_, err := client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: v.Key, VersionId: v.VersionId})
		if err != nil {
			outcomes.Record(versionKept, ledger.Item{Name: *v.Key, Detail: gatewayError(err).Error()})
		} else {
			outcomes.Record(versionDeleted, ledger.Item{Name: *v.Key})
		}
	}
	if len(batch) == 0 {
		return nil
	}

	result, err := client.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: &bucket, Delete: &types.Delete{Objects: batch}})
	if err != nil {
		return gatewayError(err)
	}
	for _, d := range result.Deleted {
		outcomes.Record(versionDeleted, ledger.Item{Name: aws.ToString(d.Key)})
	}
	for _, e := range result.Errors {
		outcomes.Record(versionKept, ledger.Item{Name: aws.ToString(e.Key), Detail: aws.ToString(e.Message)})
	}
	return nil
}

func invalidInXML(r rune) bool { return r < ' ' || r == 0xfffe || r == 0xffff }

func gatewayError(err error) error {
	if e, ok := errors.AsType[smithy.APIError](err); ok && e.ErrorCode() == "AccessDenied" {
		return fault.New(fault.Denied, "%s (see hangar access denials)", e.ErrorMessage())
	}
	return fault.New(fault.Unavailable, "the request to the gateway failed: %v", err)
}
