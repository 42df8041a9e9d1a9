package consistency

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/harness"
)

// useData writes and reads small and large objects through each client until the returned function
// is called. Every request has to succeed at the first attempt, within the usual timeout of S3
// clients.
func useData(t *testing.T, ctx context.Context, prefix string, clients []*s3.Client) (stop func()) {
	t.Helper()
	const clientWaits = 60 * time.Second
	during, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	var mu sync.Mutex
	done, slowest := 0, time.Duration(0)

	note := func(what string, began time.Time, err error) {
		mu.Lock()
		defer mu.Unlock()
		done++
		slowest = max(slowest, time.Since(began))
		if err != nil && ctx.Err() == nil {
			t.Errorf("%s after %.1f s: %v", what, time.Since(began).Seconds(), err)
		}
	}

	for c, client := range clients {
		for w, size := range []int{100, 2 << 20} {
			wg.Go(func() {
				for i := 0; during.Err() == nil; i++ {
					key := fmt.Sprintf("%s/%d/%d/%d", prefix, c, w, i)
					body := bytes.Repeat([]byte(key), size/len(key))
					limited, enough := context.WithTimeout(ctx, clientWaits)
					began := time.Now()
					err := writeOnce(limited, client, key, body)
					note("a write", began, err)
					began = time.Now()
					if err == nil {
						note("a read", began, readOnce(limited, client, key, body))
					}
					enough()
					time.Sleep(20 * time.Millisecond) // limits the load
				}
			})
		}
	}

	return func() {
		cancel()
		wg.Wait()
		t.Logf("%d requests for data, the slowest took %.1f s", done, slowest.Seconds())
	}
}

func writeOnce(ctx context.Context, c *s3.Client, key string, body []byte) error {
	_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(key), Body: bytes.NewReader(body)})
	return err
}

func readOnce(ctx context.Context, c *s3.Client, key string, body []byte) error {
	out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(key)})
	if err != nil {
		return err
	}
	defer out.Body.Close()
	got, err := io.ReadAll(out.Body)
	if err == nil && !bytes.Equal(got, body) {
		err = fmt.Errorf("%s has another content", key)
	}
	return err
}
