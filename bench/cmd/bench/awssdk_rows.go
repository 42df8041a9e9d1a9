package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/bench/load"
)

// sdkRow is a request in the table of separate services.
type sdkRow struct {
	name    string
	clients int
	limit   int64 // operations per turn
	perMiB  bool
	// prepare is not measured. It runs once, or before every turn if the row consumes its objects.
	prepare  prepareFunc
	consumes bool
	// unsupportedBy names the binaries of the peers that lack the request, or need a further setup for it. It
	// names the baseline also if that does needless work: whole pieces for a range, a sync for each write.
	unsupportedBy []string
}

func (row sdkRow) supportedBy(v server) bool {
	return !slices.Contains(row.unsupportedBy, cmp.Or(v.program, v.name))
}

type prepareFunc func(*awsClient) (load.Work, error)

const (
	batchKeys     = 100
	deleteBatches = 4

	headRow, uploadRow = "HEAD of 30 kB", "upload, random"
)

// sdkRows ends with the deletions, so that their deferred work counts toward no other row.
func sdkRows() []sdkRow {
	small := func(name string, prepare prepareFunc, unsupportedBy ...string) sdkRow {
		return sdkRow{name: name, clients: sdkClients, limit: 1 << 30, prepare: prepare, unsupportedBy: unsupportedBy}
	}
	large := func(name string, limit int64, prepare prepareFunc, unsupportedBy ...string) sdkRow {
		return sdkRow{name: name, clients: 1, limit: limit, perMiB: true, prepare: prepare, unsupportedBy: unsupportedBy}
	}
	random := newBodies(largeParts, partSize)
	logs := newLogBodies(largeParts, partSize)
	return []sdkRow{
		small("GET 4 KiB", getSmall),
		small("GET 4 KiB with a session policy", getWithSessionPolicy, "garage", "weed", baselineName),
		small(headRow, headSmall),
		small("GET a range of 8 KiB", readLarge(random, getShortRange), baselineName),
		small("list a folder of 5 keys", listFolder),
		small("ListObjectVersions, 100 keys of 2 versions", listVersions, "garage", baselineName),
		{name: "K2V range of 1,000 items", clients: 4, limit: 1 << 30, prepare: readItemRange, unsupportedBy: []string{"minio", "weed", baselineName}},
		large("download, random", 1<<30, readLarge(random, download)),
		large("download, logs", 1<<30, readLarge(logs, download)),
		large(uploadRow, 4, uploadLarge(random)),
		large("upload, logs", 4, uploadLarge(logs)),
		large("multipart copy (rename)", 4, readLarge(random, copyLarge), baselineName),
		small("PUT 4 KiB", putSmall, baselineName),
		{name: "DeleteObjects, 100 keys", clients: deleteBatches, limit: deleteBatches, prepare: deleteMany, consumes: true, unsupportedBy: []string{baselineName}},
	}
}

// rowsWithoutSHA returns the rows in which SHA-256 matters most.
func rowsWithoutSHA() []sdkRow {
	rows := slices.DeleteFunc(sdkRows(), func(row sdkRow) bool { return row.name != headRow && row.name != uploadRow })
	for i := range rows {
		rows[i].name += withoutSHA
	}
	return rows
}

// newLogBodies is newBodies with the lines of an access log in JSON.
func newLogBodies(clients, size int) *bodies {
	b := newBodies(clients, size)
	random := rand.New(rand.NewPCG(1, 1))
	for _, rest := range b.bufs {
		for millis := int64(1_800_000_000_000); len(rest) > 0; millis += random.Int64N(50) {
			line := fmt.Sprintf(`{"time":%d,"method":"GET","url":"/products/%d","status":200,"bytes":%d,"request":"%08x"}`+"\n",
				millis, random.IntN(10_000), random.IntN(50_000), random.Uint32())
			n := copy(rest, line)
			rest = rest[n:]
		}
	}
	return b
}

// newKey returns an unused key, because an overwrite would leave garbage to collect in later turns.
func newKey() string { return fmt.Sprint("sdk/", serial.Add(1)) }

// putOnePerClient uploads an object for each client, and returns the keys.
func (a *awsClient) putOnePerClient(size int) ([]string, error) {
	keys := make([]string, sdkClients)
	b := newBodies(sdkClients, size)
	err := concurrently(sdkClients, func(c int) error {
		keys[c] = newKey()
		return a.put(keys[c], b.next(c))
	})
	return keys, err
}

func putSmall(a *awsClient) (load.Work, error) {
	b := newBodies(sdkClients, 4*kib)
	return func(c, _ int) (int64, int64, error) { return 0, 0, a.put(newKey(), b.next(c)) }, nil
}

func getSmall(a *awsClient) (load.Work, error) {
	keys, err := a.putOnePerClient(4 * kib)
	return func(c, _ int) (int64, int64, error) { return 0, 0, a.get(keys[c], nil, 4*kib) }, err
}

func getWithSessionPolicy(a *awsClient) (load.Work, error) {
	work, err := getSmall(a)
	return work, errors.Join(err, a.assumeRole())
}

func headSmall(a *awsClient) (load.Work, error) {
	keys, err := a.putOnePerClient(30_000)
	return func(c, _ int) (int64, int64, error) {
		_, err := a.s3.HeadObject(a.ctx, &s3.HeadObjectInput{Bucket: new(bucket), Key: &keys[c]})
		return 0, 0, err
	}, err
}

func uploadLarge(parts *bodies) prepareFunc {
	return func(a *awsClient) (load.Work, error) {
		return func(int, int) (int64, int64, error) { return largeSize, 0, a.upload(newKey(), parts) }, nil
	}
}

// readLarge uploads one large object, on which every operation calls read.
func readLarge(parts *bodies, read func(a *awsClient, key string) (bytes int64, err error)) prepareFunc {
	return func(a *awsClient) (load.Work, error) {
		key := newKey()
		if err := a.upload(key, parts); err != nil {
			return nil, err
		}
		_, err := download(a, key) // some stores keep uploads out of the page cache
		return func(int, int) (int64, int64, error) {
			bytes, err := read(a, key)
			return bytes, 0, err
		}, err
	}
}

func download(a *awsClient, key string) (int64, error) {
	return largeSize, concurrently(largeParts, func(i int) error { return a.get(key, rangeHeader(i*partSize, partSize), partSize) })
}

func getShortRange(a *awsClient, key string) (int64, error) {
	const size = 8 * kib
	return size, a.get(key, rangeHeader(rand.IntN(largeSize-size), size), size)
}

func copyLarge(a *awsClient, key string) (int64, error) { return largeSize, a.copyParts(key, newKey()) }

func listFolder(a *awsClient) (load.Work, error) {
	folder := stock{"folder", 5, kib}
	return func(int, int) (int64, int64, error) {
		out, err := a.s3.ListObjectsV2(a.ctx, &s3.ListObjectsV2Input{Bucket: new(bucket), Prefix: new(folder.prefix + "/"), Delimiter: new("/")})
		if err != nil {
			return 0, 0, err
		}
		return 0, 0, checkCount("keys", len(out.Contents), folder.count)
	}, folder.fill(a.client)
}

func listVersions(a *awsClient) (load.Work, error) {
	versioned := load.NewClient(a.client.Host, region, a.client.KeyID, a.client.Secret, "versioned")
	if _, err := a.s3.CreateBucket(a.ctx, &s3.CreateBucketInput{Bucket: &versioned.Bucket}); err != nil {
		return nil, err
	}
	if err := versioned.Configure("versioning", []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")); err != nil {
		return nil, err
	}

	objects := stock{"versions", batchKeys, kib}
	return func(int, int) (int64, int64, error) {
		out, err := a.s3.ListObjectVersions(a.ctx, &s3.ListObjectVersionsInput{Bucket: &versioned.Bucket})
		if err != nil {
			return 0, 0, err
		}
		return 0, 0, checkCount("versions", len(out.Versions), 2*batchKeys)
	}, errors.Join(objects.fill(versioned), objects.fill(versioned))
}

func readItemRange(a *awsClient) (load.Work, error) {
	if a.k2v == nil {
		return nil, errors.New("the server has no K2V endpoint")
	}
	return readBatchWork("search")(a.k2v), fillItems("search")(a.k2v)
}

func deleteMany(a *awsClient) (load.Work, error) {
	objects := stock{newKey(), deleteBatches * batchKeys, kib}
	var deleted atomic.Int64
	return func(int, int) (int64, int64, error) {
		batch := make([]types.ObjectIdentifier, batchKeys)
		for i := range batch {
			batch[i].Key = new(fmt.Sprintf("%s/%08d", objects.prefix, deleted.Add(1)-1))
		}
		out, err := a.s3.DeleteObjects(a.ctx, &s3.DeleteObjectsInput{Bucket: new(bucket), Delete: &types.Delete{Objects: batch}})
		if err != nil {
			return 0, 0, err
		}
		return 0, 0, checkCount("deleted keys", len(out.Deleted), batchKeys)
	}, objects.fill(a.client)
}
