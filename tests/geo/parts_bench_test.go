package geo

import (
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/geo"
	"hangar.example/hangar.git/tests/harness/netns"
)

var parts = flag.Int("parts", 5000, "parts of the upload that BenchmarkAbort aborts")

// BenchmarkAbort measures AbortMultipartUpload for an upload with many parts in a three-zone
// cluster, and checks that the upload is no longer listed.
func BenchmarkAbort(b *testing.B) {
	c := geo.Start(b, geo.Options{Link: netns.Link{Delay: 25 * time.Millisecond}})
	client := c.S3(1)
	bucket, key := aws.String(harness.Bucket), aws.String("many")
	for b.Loop() {
		b.StopTimer()
		up, err := client.CreateMultipartUpload(b.Context(), &s3.CreateMultipartUploadInput{Bucket: bucket, Key: key})
		if err != nil {
			b.Fatal(err)
		}

		next := make(chan int32)
		var wg sync.WaitGroup
		for range 64 {
			wg.Go(func() {
				for number := range next {
					_, err := client.UploadPart(b.Context(), &s3.UploadPartInput{
						Bucket: bucket, Key: key, UploadId: up.UploadId, PartNumber: aws.Int32(number), Body: strings.NewReader(fmt.Sprint("part ", number)),
					})
					if err != nil {
						b.Error(err)
					}
				}
			})
		}

		for i := range *parts {
			next <- int32(i + 1)
		}
		close(next)
		wg.Wait()
		b.StartTimer()
		if _, err := client.AbortMultipartUpload(b.Context(), &s3.AbortMultipartUploadInput{Bucket: bucket, Key: key, UploadId: up.UploadId}); err != nil {
			b.Error(err)
		}

		b.StopTimer()
		left, err := client.ListMultipartUploads(b.Context(), &s3.ListMultipartUploadsInput{Bucket: bucket})
		if err != nil || len(left.Uploads) > 0 {
			b.Errorf("%d uploads are left, %v", len(left.Uploads), err)
		}
		b.StartTimer()
	}
}
