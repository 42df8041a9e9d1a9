package remote

import (
	"context"
	"time"
)

// CreationTime returns the bucket's creation time from the store's list of buckets, or zero if the list
// lacks it.
func (b *Bucket) CreationTime(ctx context.Context) (time.Time, error) {
	at := b.at
	at.Name, at.Region = "", b.Region()
	store, err := Open(at)
	if err != nil {
		return time.Time{}, err
	}
	defer store.Close()

	list, err := store.DescribeBuckets(ctx)
	return list.Created[b.at.Name], err
}
