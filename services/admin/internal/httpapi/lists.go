package httpapi

import (
	"context"
	"fmt"
	"sort"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

// numericOffset parses an offset of up to 7 digits as the number of entries to skip. A longer
// offset is the id of a list entry.
func numericOffset(offset string) (n int, ok bool) {
	const shortestID = 8
	n, err := strconv.Atoi(offset)
	return n, err == nil && n >= 0 && len(offset) < shortestID
}

// page returns the part of a list that the parameters offset and limit select. The list must be
// sorted by id.
func page[T any](c call, all []T, id func(T) string) ([]T, error) {
	from := c.Query("offset")
	i, counts := numericOffset(from)
	if !counts {
		i = sort.Search(len(all), func(i int) bool { return id(all[i]) >= from })
	}

	all = all[min(i, len(all)):]
	limit := uint64(len(all))
	if text := c.Query("limit"); text != "" {
		var err error
		if limit, err = strconv.ParseUint(text, 10, 64); err != nil {
			return nil, invalid(fmt.Sprintf("limit must be a non-negative integer, not %q", text))
		}
	}
	return all[:min(limit, uint64(len(all)))], nil
}

func keyID(k *catalog.Key) string { return k.ID }

// maxIDs bounds the number of ids in the query parameter `ids`, so that the request line stays
// short.
const maxIDs = 100

// findByIDs looks up the entries that the query parameter `ids` lists, and returns false if the
// parameter is absent. Unknown ids are skipped, since their entries may have just been deleted.
func findByIDs[T any](c call, find func(id string) *T) (found []*T, ok bool, err error) {
	if c.Query("ids") == "" {
		return nil, false, nil
	}
	ids := strings.Split(c.Query("ids"), ",")
	if len(ids) > maxIDs {
		return nil, true, invalid(fmt.Sprintf("ids has %d entries, but the limit is %d", len(ids), maxIDs))
	}
	for _, id := range ids {
		if x := find(id); x != nil {
			found = append(found, x)
		}
	}
	return found, true, nil
}

// pageOfBuckets is like the function page, but also checks that an id in the query parameter
// `offset` is a well-formed bucket id.
func pageOfBuckets(c call, all []*catalog.Bucket) ([]*catalog.Bucket, error) {
	from := c.Query("offset")
	if _, counts := numericOffset(from); from != "" && !counts && !wellFormed.MatchString(from) {
		if _, err := parseBucket(from); err != nil {
			return nil, err
		}
	}
	return page(c, all, func(b *catalog.Bucket) string { return b.ID.Long() })
}

func listKeysInfo(c call) ([]adminv2.KeyInfo, error) {
	v := c.s.ops.View()
	now := c.s.ops.Now()
	out := []adminv2.KeyInfo{}
	keys, some, err := findByIDs(c, v.Key)
	if !some {
		keys, err = page(c, v.Keys(), keyID)
	}
	for _, k := range keys {
		out = append(out, wire.DescribeKey(v, k, now, false))
	}
	return out, err
}

func listBucketsInfo(c call) ([]adminv2.BucketInfo, error) {
	v := c.s.ops.View()
	buckets, some, err := findByIDs(c, func(id string) *catalog.Bucket {
		if b, err := parseBucket(id); err == nil {
			return v.Bucket(b)
		}
		return nil
	})
	if !some {
		buckets, err = pageOfBuckets(c, v.Buckets())
	}
	if err != nil {
		return nil, err
	}

	out := make([]adminv2.BucketInfo, len(buckets))
	const concurrency = 16
	counting, ctx := errgroup.WithContext(c.ctx)
	counting.SetLimit(concurrency)
	for i, b := range buckets {
		counting.Go(func() error {
			out[i] = wire.DescribeBucket(v, b)
			return c.s.count(ctx, b.ID, &out[i])
		})
	}
	return out, counting.Wait()
}

// count fills in the bucket's counters from the metadata service.
func (s *Server) count(ctx context.Context, id object.BucketID, info *adminv2.BucketInfo) error {
	u, err := s.ops.Reports.Usage(ctx, id)
	if err != nil {
		return err
	}
	info.Objects, info.Bytes = u.Objects.Count, u.Objects.Bytes
	info.UnfinishedUploads, info.UnfinishedMultipartUploads = u.Uploads.Count, u.Uploads.Count
	info.UnfinishedMultipartUploadParts, info.UnfinishedMultipartUploadBytes = u.Parts.Count, u.Parts.Bytes
	info.NoncurrentVersions, info.NoncurrentBytes = u.Versions.Count, u.Versions.Bytes
	info.K2VItems, info.K2VBytes = u.Items.Count, u.Items.Bytes
	return nil
}
