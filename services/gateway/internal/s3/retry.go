package s3

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/wire/patience"
)

// failover is the length of the outage that an AWS SDK with default settings must survive by
// retrying. AWS SDKs make three or four attempts, and by default may wait only a few milliseconds
// between attempts. docs/s3-compatibility.md lists how each SDK reacts.
const failover = 2 * time.Second

// setRetryAfter adds both retry headers to a 503 response. The two headers state the same delay,
// because the JavaScript SDK obeys whichever header comes first.
func setRetryAfter(resp *httpd.Response, c webapi.Code) {
	delay := time.Second
	if c.Name == serviceUnavailable.Name {
		delay = failover
	}
	resp.Set("Retry-After", strconv.Itoa(int(delay/time.Second)))
	resp.Set("x-amz-retry-after", strconv.FormatInt(delay.Milliseconds(), 10))
}

// delayLastRetry delays a ServiceUnavailable response to AWS's Go SDK when the SDK has one attempt
// left, until the current attempt has lasted as long as a failover. By default the Go SDK ignores
// both retry headers, and in one case out of four its random backoff uses up all attempts within
// two seconds.
func (r *request) delayLastRetry(elapsed time.Duration) {
	if r.refusal != serviceUnavailable.Name || !strings.HasPrefix(r.req.Header("User-Agent"), "aws-sdk-go-v2/") {
		return
	}
	var attempt, limit int
	if _, err := fmt.Sscanf(r.req.Header("Amz-Sdk-Request"), "attempt=%d; max=%d", &attempt, &limit); err != nil || attempt != limit-1 {
		return
	}
	patience.Doze(r.ctx, failover-elapsed, nil)
}
