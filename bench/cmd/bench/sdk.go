package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"hangar.example/hangar.git/bench/load"
)

// The workloads in this file have the defaults of MinIO's benchmark tool warp, and use its client
// library, minio-go. Unlike load.Client, minio-go signs every chunk of an upload over plain HTTP.
const (
	warpClients = 20
	warpSize    = 10 * mib
	// warpMix is a cycle of 45 % GET, 30 % stat, 15 % PUT and 10 % DELETE.
	warpMix = "GSGPGSGDGSGPSGSGPSGD"
	// warpPrefixKeys is the length of one listing: warp's 10,000 objects divided among its clients.
	warpPrefixKeys = 500
	warpPageKeys   = 100

	warpPut, warpGet, warpMixed, warpList = "put 10MiB", "get 10MiB", "mixed 10MiB", "list 500 keys"
)

// warpWorkloads returns the four workloads. The turns end early if they would fill more than o.space.
func warpWorkloads(ctx context.Context, o options) []workload {
	w := &warp{ctx: ctx, bodies: newBodies(warpClients, warpSize), stock: stock{"warp/get", o.stock, warpSize}, prefixes: max(o.listed/warpPrefixKeys, 1)}
	uploads := max(int64(o.space)<<30/warpSize-int64(o.stock), 3)
	mixedUploads := uploads / 3
	return []workload{
		{name: warpList, clients: warpClients, limit: 1 << 30, prepare: w.fillPrefixes, work: withSDK(w.list)},
		{name: warpGet, clients: warpClients, limit: 1 << 30, prepare: w.fillStock, work: withSDK(w.get)},
		{name: warpMixed, clients: warpClients, limit: mixedUploads * 100 / 15, prepare: w.fillStock, work: withSDK(w.mixed)},
		{name: warpPut, clients: warpClients, limit: uploads - mixedUploads, work: withSDK(w.put)},
	}
}

// warp holds the data that the workloads share.
type warp struct {
	ctx      context.Context
	bodies   *bodies
	stock    stock
	prefixes int
	stocked  sync.Map // the clients of the servers that have the stock
	uploads  atomic.Int64
}

// withSDK gives work a minio-go client for the server and credentials of a load.Client.
func withSDK(work func(*minio.Client) load.Work) func(*load.Client) load.Work {
	return func(cl *load.Client) load.Work {
		sdk, err := minio.New(cl.Host, &minio.Options{
			Creds: credentials.NewStaticV4(cl.KeyID, cl.Secret, ""), Region: region, Secure: cl.TLS() != nil,
			MaxRetries: 1, // a retry would hide an error
			Transport:  &http.Transport{MaxIdleConnsPerHost: warpClients, IdleConnTimeout: 5 * time.Second, DisableCompression: true, TLSClientConfig: cl.TLS()},
		})
		if err != nil {
			return func(int, int) (int64, int64, error) { return 0, 0, err }
		}
		return work(sdk)
	}
}

func (w *warp) fillStock(cl *load.Client) error {
	if _, done := w.stocked.LoadOrStore(cl, true); done {
		return nil
	}
	return w.stock.fillCache(cl)
}

func (w *warp) prefix(n int) string { return fmt.Sprint("warp/list/", n%w.prefixes) }

func (w *warp) fillPrefixes(cl *load.Client) error {
	for n := range w.prefixes {
		if err := fill(w.prefix(n), warpPrefixKeys, kib)(cl); err != nil {
			return err
		}
	}
	return nil
}

// upload writes an object under a new key for client c.
func (w *warp) upload(sdk *minio.Client, c int) (key string, err error) {
	key = fmt.Sprintf("warp/put/%d/%d", c, w.uploads.Add(1))
	_, err = sdk.PutObject(w.ctx, bucket, key, bytes.NewReader(w.bodies.next(c)), warpSize, minio.PutObjectOptions{})
	return key, err
}

func (w *warp) put(sdk *minio.Client) load.Work {
	return func(c, _ int) (int64, int64, error) {
		_, err := w.upload(sdk, c)
		return warpSize, 0, err
	}
}

func (w *warp) get(sdk *minio.Client) load.Work {
	return func(c, i int) (int64, int64, error) {
		object, err := sdk.GetObject(w.ctx, bucket, w.stock.key(c, i), minio.GetObjectOptions{})
		if err != nil {
			return 0, 0, err
		}
		n, err := io.Copy(io.Discard, object)
		if err == nil && n != warpSize {
			err = fmt.Errorf("read %d of %d bytes", n, warpSize)
		}
		return n, 0, errors.Join(err, object.Close())
	}
}

// mixed has all clients share one cycle of warpMix, so that a slow server gets the same mix as a
// fast one. It deletes the objects that it uploaded, and uploads another if there is none.
func (w *warp) mixed(sdk *minio.Client) load.Work {
	var next atomic.Int64
	get := w.get(sdk)
	deletable := make(chan string, 10*warpClients)
	return func(c, i int) (int64, int64, error) {
		switch warpMix[int(next.Add(1))%len(warpMix)] {
		case 'G':
			return get(c, i)
		case 'S':
			_, err := sdk.StatObject(w.ctx, bucket, w.stock.key(c, i), minio.StatObjectOptions{})
			return 0, 0, err
		case 'D':
			select {
			case key := <-deletable:
				return 0, 0, sdk.RemoveObject(w.ctx, bucket, key, minio.RemoveObjectOptions{})
			default:
			}
		}

		key, err := w.upload(sdk, c)
		select {
		case deletable <- key:
		default: // enough are waiting
		}
		return warpSize, 0, err
	}
}

func (w *warp) list(sdk *minio.Client) load.Work {
	return func(c, _ int) (_, keys int64, err error) {
		for object := range sdk.ListObjectsIter(w.ctx, bucket, minio.ListObjectsOptions{Prefix: w.prefix(c) + "/", Recursive: true, MaxKeys: warpPageKeys}) {
			if object.Err != nil {
				return 0, 0, object.Err
			}
			keys++
		}
		if keys != warpPrefixKeys {
			err = fmt.Errorf("listed %d of %d keys", keys, warpPrefixKeys)
		}
		return 0, keys, err
	}
}
