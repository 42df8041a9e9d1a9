package requestlog

import (
	"testing"

	"hangar.example/hangar.git/shared/domain/object"
)

func TestTrafficOfFurtherBucketsCountsAsOther(t *testing.T) {
	r := newRecorder()
	for i := range maxTrafficBuckets + 5 {
		r.Traffic.count(object.BucketID{byte(i)}, download())
	}
	if got, other := len(r.Traffic.buckets), r.Traffic.other.ok.Load(); got != maxTrafficBuckets || other != 5 {
		t.Errorf("got %d buckets and %d other requests, want %d and 5", got, other, maxTrafficBuckets)
	}
}
