package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"hangar.example/hangar.git/bench/load"
	"hangar.example/hangar.git/internal/parallel"
)

const (
	// partSize is the default of boto3 and the aws cli.
	partSize   = 8 * mib
	largeParts = 3
	largeSize  = largeParts * partSize
	sdkClients = 16
)

// awsClient sends requests to one server with the AWS SDK for Go and its default checksums.
type awsClient struct {
	*side
	ctx    context.Context
	config aws.Config
	s3     *s3.Client
}

func newAWSClient(ctx context.Context, s *side) *awsClient {
	transport := &http.Transport{
		DialContext:         func(_ context.Context, _, addr string) (net.Conn, error) { return load.Dial(addr) },
		MaxIdleConnsPerHost: sdkClients,
		IdleConnTimeout:     10 * time.Second,
	}
	a := &awsClient{side: s, ctx: ctx, config: aws.Config{
		Region:       region,
		BaseEndpoint: new("http://" + s.client.Host),
		HTTPClient:   &http.Client{Transport: transport, Timeout: requestTimeout},
		// A retry would hide an error.
		Retryer: func() aws.Retryer { return aws.NopRetryer{} },
		// These are the defaults of config.LoadDefaultConfig.
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenSupported,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenSupported,
	}}
	a.signWith(aws.Credentials{AccessKeyID: s.client.KeyID, SecretAccessKey: s.client.Secret})
	return a
}

func (a *awsClient) signWith(key aws.Credentials) {
	a.config.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil })
	a.s3 = s3.NewFromConfig(a.config, func(o *s3.Options) { o.UsePathStyle = true })
}

// assumeRole switches to temporary credentials with a session policy that allows downloads.
func (a *awsClient) assumeRole() error {
	out, err := sts.NewFromConfig(a.config).AssumeRole(a.ctx, &sts.AssumeRoleInput{
		RoleArn: new("arn:aws:iam::000000000000:role/bench"), RoleSessionName: new("bench"),
		Policy: new(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + bucket + `/*"}]}`),
	})
	if err != nil {
		return err
	}
	key := out.Credentials
	a.signWith(aws.Credentials{AccessKeyID: *key.AccessKeyId, SecretAccessKey: *key.SecretAccessKey, SessionToken: *key.SessionToken})
	return nil
}

func (a *awsClient) put(key string, body []byte) error {
	_, err := a.s3.PutObject(a.ctx, &s3.PutObjectInput{Bucket: new(bucket), Key: &key, Body: bytes.NewReader(body)})
	return err
}

// get reads and discards size bytes: a range, or the whole object if that is nil.
func (a *awsClient) get(key string, byteRange *string, size int) error {
	out, err := a.s3.GetObject(a.ctx, &s3.GetObjectInput{Bucket: new(bucket), Key: &key, Range: byteRange})
	if err != nil {
		return err
	}
	n, err := io.Copy(io.Discard, out.Body)
	return errors.Join(err, out.Body.Close(), checkCount("bytes", int(n), size))
}

// upload writes a large object. parts has a buffer for each part.
func (a *awsClient) upload(key string, parts *bodies) error {
	return a.multipart(key, types.ChecksumAlgorithmCrc32, func(id *string, i int, part *types.CompletedPart) error {
		out, err := a.s3.UploadPart(a.ctx, &s3.UploadPartInput{
			Bucket: new(bucket), Key: &key, UploadId: id, PartNumber: part.PartNumber, Body: bytes.NewReader(parts.next(i)),
		})
		if err != nil {
			return err
		}
		part.ETag = out.ETag
		part.ChecksumCRC32 = out.ChecksumCRC32
		return nil
	})
}

// copyParts copies a large object. Like boto3, it asks for no checksum.
func (a *awsClient) copyParts(source, key string) error {
	return a.multipart(key, "", func(id *string, i int, part *types.CompletedPart) error {
		out, err := a.s3.UploadPartCopy(a.ctx, &s3.UploadPartCopyInput{
			Bucket: new(bucket), Key: &key, UploadId: id, PartNumber: part.PartNumber,
			CopySource: new(bucket + "/" + source), CopySourceRange: rangeHeader(i*partSize, partSize),
		})
		if err != nil {
			return err
		}
		part.ETag = out.CopyPartResult.ETag
		return nil
	})
}

// multipart creates a multipart upload, calls send for all parts concurrently, and completes it.
func (a *awsClient) multipart(key string, checksum types.ChecksumAlgorithm, send func(id *string, i int, part *types.CompletedPart) error) error {
	created, err := a.s3.CreateMultipartUpload(a.ctx, &s3.CreateMultipartUploadInput{Bucket: new(bucket), Key: &key, ChecksumAlgorithm: checksum})
	if err != nil {
		return err
	}

	parts := make([]types.CompletedPart, largeParts)
	err = concurrently(largeParts, func(i int) error {
		parts[i].PartNumber = new(int32(i + 1))
		return send(created.UploadId, i, &parts[i])
	})
	if err != nil {
		return err
	}

	_, err = a.s3.CompleteMultipartUpload(a.ctx, &s3.CompleteMultipartUploadInput{
		Bucket: new(bucket), Key: &key, UploadId: created.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	})
	return err
}

func concurrently(n int, do func(i int) error) error {
	errs := make([]error, n)
	parallel.For(n, n, func(i int) { errs[i] = do(i) })
	return errors.Join(errs...)
}

func rangeHeader(offset, size int) *string {
	return new(fmt.Sprintf("bytes=%d-%d", offset, offset+size-1))
}

func checkCount(unit string, got, want int) error {
	if got != want {
		return fmt.Errorf("got %d %s, want %d", got, unit, want)
	}
	return nil
}
