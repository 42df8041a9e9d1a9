package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/bench/load"
)

type workload struct {
	name    string
	clients int
	limit   int64 // operations per turn, so that a fast server fills no disk
	prepare func(c *load.Client) error
	work    func(c *load.Client) load.Work
	k2v     bool // it is about K2V, with a client of that
}

const (
	kib = 1 << 10
	mib = 1 << 20

	multipartName = "MULTIPART 100MiB"
	rangeName     = "GET a range of 8KiB"
)

// stock is a set of objects that workloads read.
type stock struct {
	prefix      string
	count, size int
}

var (
	stock4K   = stock{"get4k", 1000, 4 * kib}
	stock32K  = stock{"get32k", 500, 32 * kib}
	stock256K = stock{"get256k", 200, 256 * kib}
	stock1M   = stock{"get1m", 100, mib}
	stock10M  = stock{"get10m", 16, 10 * mib}
)

func (s stock) fill(cl *load.Client) error { return fill(s.prefix, s.count, s.size)(cl) }

// fillCache also reads the objects, because some stores keep uploads out of the page cache.
func (s stock) fillCache(cl *load.Client) error {
	err := s.fill(cl)
	for i := 0; i < s.count && err == nil; i++ {
		_, _, err = s.get(cl)(i, 0)
	}
	return err
}

func (s stock) get(cl *load.Client) load.Work { return getWork(s.prefix, s.count)(cl) }

func (s stock) head(cl *load.Client) load.Work {
	return func(c, i int) (int64, int64, error) {
		_, err := cl.Do("HEAD", s.key(c, i), "", nil, false)
		return 0, 0, err
	}
}

// getRange reads 8 KiB at pseudorandom offsets, which are the same for every server.
func (s stock) getRange(cl *load.Client) load.Work {
	const size = 8 * kib
	return func(c, i int) (int64, int64, error) {
		offset := rand.New(rand.NewPCG(uint64(c), uint64(i))).IntN(s.size - size)
		return size, 0, cl.GetRange(s.key(c, i), offset, size)
	}
}

// key is the object that client c reads in its i-th request.
func (s stock) key(c, i int) string { return fmt.Sprintf("%s/%08d", s.prefix, (c*7919+i*31)%s.count) }

// workloads of S3; a listing has so many keys.
func workloads(listed int) []workload {
	return []workload{
		largeUploads(),
		{"GET 10MiB", 8, 2000, stock10M.fillCache, stock10M.get, false},
		{"PUT 1MiB", 16, 4000, nil, putWork(mib, 16), false},
		{"GET 1MiB", 16, 1 << 30, stock1M.fill, stock1M.get, false},
		{"PUT 256KiB", 16, 16_000, nil, putWork(256*kib, 16), false},
		{"GET 256KiB", 16, 1 << 30, stock256K.fill, stock256K.get, false},
		{"PUT 32KiB", 16, 128_000, nil, putWork(32*kib, 16), false},
		{"GET 32KiB", 16, 1 << 30, stock32K.fill, stock32K.get, false},
		{"PUT 4KiB", 16, 1 << 30, nil, putWork(4*kib, 16), false},
		{"GET 4KiB", 16, 1 << 30, stock4K.fill, stock4K.get, false},
		{"HEAD", 16, 1 << 30, stock4K.fill, stock4K.head, false},
		{rangeName, 16, 1 << 30, stock10M.fillCache, stock10M.getRange, false},
		{fmt.Sprint("LIST ", listed), 4, 1 << 30, fill("list", listed, 64), listWork("list", listed), false},
		{multipartName, 1, 20, nil, multipartWork(100*mib, 8*mib, 4), false},
	}
}

func largeUploads() workload { return workload{"PUT 10MiB", 8, 400, nil, putWork(10*mib, 8), false} }

// bodies gives each client a buffer of incompressible bytes and makes every
// use of it different in every stretch of 512 KiB: equal blocks would be
// stored once.
type bodies struct {
	bufs [][]byte
	n    atomic.Uint64
}

func newBodies(clients, size int) *bodies {
	b := &bodies{}
	for i := range clients {
		buf := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(i), 1}).Read(buf) // never fails
		b.bufs = append(b.bufs, buf)
	}
	b.n.Store(rand.Uint64())
	return b
}

func (b *bodies) next(c int) []byte {
	buf := b.bufs[c]
	for off := 0; off+8 <= len(buf); off += 512 * kib {
		binary.LittleEndian.PutUint64(buf[off:], b.n.Add(1))
	}
	return buf
}

func putWork(size, clients int) func(*load.Client) load.Work {
	b := newBodies(clients, size)
	return func(cl *load.Client) load.Work {
		return func(c, i int) (int64, int64, error) {
			// Keys repeat, so that a long run overwrites instead of filling the disk.
			_, err := cl.Do("PUT", fmt.Sprintf("put%d/%d/%d", size, c, i%(max(1, 64*mib/size))), "", b.next(c), true)
			return int64(size), 0, err
		}
	}
}

func fill(prefix string, count, size int) func(*load.Client) error {
	return func(cl *load.Client) error {
		const workers = 16
		b := newBodies(workers, size)
		errs := make(chan error, workers)
		for w := range workers {
			go func() {
				for i := w; i < count; i += workers {
					if _, err := cl.Do("PUT", fmt.Sprintf("%s/%08d", prefix, i), "", b.next(w), true); err != nil {
						errs <- err
						return
					}
				}
				errs <- nil
			}()
		}
		var first error
		for range workers {
			if err := <-errs; err != nil {
				first = err
			}
		}
		return first
	}
}

func getWork(prefix string, count int) func(*load.Client) load.Work {
	return func(cl *load.Client) load.Work {
		return func(c, i int) (int64, int64, error) {
			r, err := cl.Do("GET", stock{prefix: prefix, count: count}.key(c, i), "", nil, false)
			return r.Bytes, 0, err
		}
	}
}

// listWork lists everything under prefix, page by page.
func listWork(prefix string, count int) func(*load.Client) load.Work {
	return func(cl *load.Client) load.Work {
		return func(int, int) (int64, int64, error) {
			var bytes, keys int64
			token := ""
			for {
				pairs := []string{"list-type", "2", "prefix", prefix + "/"}
				if token != "" {
					pairs = append(pairs, "continuation-token", token)
				}
				r, err := cl.Do("GET", "", load.Query(pairs...), nil, true)
				if err != nil {
					return bytes, keys, err
				}
				page := string(r.Body)
				bytes += r.Bytes
				keys += int64(strings.Count(page, "<Key>"))
				if token = between(page, "<NextContinuationToken>", "</NextContinuationToken>"); token == "" {
					break
				}
			}
			if keys != int64(count) {
				return bytes, keys, fmt.Errorf("listed %d of %d keys", keys, count)
			}
			return bytes, keys, nil
		}
	}
}

func between(s, before, after string) string {
	_, s, ok := strings.Cut(s, before)
	if !ok {
		return ""
	}
	s, _, _ = strings.Cut(s, after)
	return s
}

func multipartWork(size, part, workers int) func(*load.Client) load.Work {
	b := newBodies(workers, part)
	parts := (size + part - 1) / part
	return func(cl *load.Client) load.Work {
		return func(c, i int) (int64, int64, error) {
			key := fmt.Sprintf("multi/%d/%d", c, i%4)
			r, err := cl.Do("POST", key, "uploads", []byte{}, true)
			if err != nil {
				return 0, 0, err
			}
			upload := between(string(r.Body), "<UploadId>", "</UploadId>")
			etags := make([]string, parts)
			errs := make([]error, workers)
			var wg sync.WaitGroup
			for w := range workers {
				wg.Go(func() {
					for n := w; n < parts && errs[w] == nil; n += workers {
						body := b.next(w)[:min(part, size-n*part)]
						r, err := cl.Do("PUT", key, load.Query("partNumber", fmt.Sprint(n+1), "uploadId", upload), body, true)
						etags[n], errs[w] = r.ETag, err
					}
				})
			}
			wg.Wait()
			for _, err := range errs {
				if err != nil {
					return 0, 0, err
				}
			}
			var xml strings.Builder
			xml.WriteString("<CompleteMultipartUpload>")
			for n, etag := range etags {
				fmt.Fprintf(&xml, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", n+1, etag)
			}
			xml.WriteString("</CompleteMultipartUpload>")
			_, err = cl.Do("POST", key, load.Query("uploadId", upload), []byte(xml.String()), true)
			return int64(size), 0, err
		}
	}
}

// mixed reads, asks for, writes and deletes, 9 to 6 to 3 to 2, small objects and
// large ones.
func mixed() workload {
	const clients, turn = 16, 20
	small, large := stock4K.fill, stock10M.fill
	b := newBodies(clients, 10*mib)
	return workload{"MIXED", clients, 1 << 30, func(cl *load.Client) error { return errors.Join(small(cl), large(cl)) }, func(cl *load.Client) load.Work {
		readSmall, readLarge := stock4K.get(cl), stock10M.get(cl)
		return func(c, i int) (int64, int64, error) {
			own := func(n int) string { return fmt.Sprintf("mixed/%d/%d", c, n) }
			switch at := i % turn; {
			case at < 6:
				return readSmall(c, i)
			case at < 9:
				return readLarge(c, i)
			case at < 15:
				return stock4K.head(cl)(c, i)
			case at < 18:
				body := b.next(c)
				if at > 15 {
					body = body[:4*kib]
				}
				_, err := cl.Do("PUT", own(at-15), "", body, true)
				return int64(len(body)), 0, err
			default:
				_, err := cl.Do("DELETE", own(at-18), "", nil, true)
				return 0, 0, err
			}
		}
	}, false}
}
