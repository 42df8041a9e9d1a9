package consistency

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// TestSplitIsTransparent splits a healthy cluster from 256 into 4,096 partitions. No request may
// fail.
func TestSplitIsTransparent(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	ctx := harness.Context(t)
	c, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 2, Brokers: true, Bin: bin(t)})
	if err != nil {
		t.Fatal(err)
	}

	var clients []*s3.Client
	for _, m := range c.Members() {
		if m.Service == fleet.Gateway {
			clients = append(clients, harness.SDK(m.API, func(o *s3.Options) { o.RetryMaxAttempts = 1 }))
		}
	}

	_, err = clients[0].HeadBucket(ctx, &s3.HeadBucketInput{Bucket: aws.String(harness.Bucket)})
	if err == nil {
		stop := useData(t, ctx, "during", clients)
		defer stop()
		err = c.Layouts().Split(ctx)
	}
	if err == nil {
		err = c.Layouts().Apply(ctx, []fleet.Role{})
	}
	if err == nil {
		err = c.Layouts().AwaitStable(ctx)
	}

	if err != nil {
		t.Error(err)
	}
}
