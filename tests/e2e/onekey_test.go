package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/harness"
)

// TestWritersOfOneKeyDoNotFailEachOther checks that contention on one object key never makes a
// write's outcome unknown, for conditional and unconditional writes through one or several
// gateways.
func TestWritersOfOneKeyDoNotFailEachOther(t *testing.T) {
	t.Parallel()
	t.Run("one process", func(t *testing.T) {
		writeOneKey(t, []string{harness.Start(t).S3}, 64, harness.Size(10, 40))
	})
	t.Run("four gateways", func(t *testing.T) {
		writeOneKey(t, harness.StartCluster(t, "--meta", "3", "--blocks", "3", "--gateways", "4").S3, 32, harness.Size(12, 50))
	})
}

// writeOneKey has concurrent clients write one object key repeatedly through all gateways. The
// clients mix unconditional writes, If-Match, If-None-Match and deletions.
func writeOneKey(t *testing.T, gateways []string, clients, writes int) {
	var wg sync.WaitGroup
	key := aws.String("one")
	for i := range clients {
		c := harness.SDK(gateways[i%len(gateways)], noRetry)
		wg.Go(func() {
			var seen *string
			for n := range writes {
				put := &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: key, Body: strings.NewReader(fmt.Sprint(i, n))}
				var err error
				switch kind := (i/len(gateways) + n) % 8; {
				case kind == 0:
					_, err = c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: put.Bucket, Key: key})
				case kind <= 2:
					put.IfNoneMatch = aws.String("*")
				case kind <= 5:
					put.IfMatch = seen
				}

				if (i/len(gateways)+n)%8 != 0 {
					_, err = c.PutObject(t.Context(), put)
				}
				if err != nil && !conditionFailed(err) {
					t.Errorf("client %d, write %d: %v", i, n, err)
					return
				}
				if head, err := c.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: put.Bucket, Key: key}); err == nil {
					seen = head.ETag
				}
			}
		})
	}
	wg.Wait()
}

// conditionFailed reports whether a conditional write was refused because the object differs or
// does not exist.
func conditionFailed(err error) bool {
	var r *awshttp.ResponseError
	return errors.As(err, &r) && (r.HTTPStatusCode() == http.StatusPreconditionFailed || r.HTTPStatusCode() == http.StatusNotFound)
}
