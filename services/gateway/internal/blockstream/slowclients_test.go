package blockstream

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/spool"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
)

const mediaBlock = 256 << 10

// countedBlocks counts the reads of a block store.
type countedBlocks struct {
	blockapi.Store
	reads atomic.Int64
}

func (c *countedBlocks) Get(ctx context.Context, hash object.Hash) ([]byte, error) {
	c.reads.Add(1)
	return c.Store.Get(ctx, hash)
}

// spoolingPipeline has memory for the given number of blocks in each direction.
func spoolingPipeline(dir string, blocks int64) *Pipeline {
	log := slog.New(slog.DiscardHandler)
	return New(metatest.NewRows(), &countedBlocks{Store: blocktest.NewStore()}, log, Config{
		BlockBytes: mediaBlock, PageBlocks: 2, WriteWindow: 8, ReadWindow: 4, Spool: spool.New(dir, log),
		WriteMemory: blocks * mediaBlock, ReadMemory: blocks * mediaBlock, ClaimAfter: time.Minute, Now: time.Now,
	})
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

func (p *Pipeline) upload(ctx context.Context, r io.Reader) (Source, error) {
	src := Source{Bucket: object.NewBucketID(), Version: object.NewVersionID(), Body: record.ObjectBody{Kind: record.Paged}}
	w := p.NewWriter(ctx, blockapi.Owner{Bucket: src.Bucket, Key: "k", Version: src.Version}, Cipher{})
	defer w.Stop()
	in, err := p.ReadFirst(ctx, r, Cipher{})
	if err == nil {
		err = w.WriteAll(in, 1<<30)
	}
	if err == nil {
		src.Body.Manifest, _, err = w.Finish(true)
	}
	return src, err
}

func wantContent(t *testing.T, r io.Reader, want []byte) {
	t.Helper()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes that differ from the %d expected, or %v", len(got), len(want), err)
	}
}

func (p *Pipeline) wantReleased(t *testing.T) {
	t.Helper()
	if p.InUse() != 0 || p.cfg.Spool.Bytes() != 0 {
		t.Errorf("%d blocks and %d spooled bytes are still held", p.InUse(), p.cfg.Spool.Bytes())
	}
}

// pause is a reader that waits for a minute, and then returns its error.
type pause struct{ err error }

func (p pause) Read([]byte) (int, error) {
	time.Sleep(time.Minute)
	return 0, p.err
}

func TestPausedUploadsReleaseMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := spoolingPipeline(t.TempDir(), 4)
		var uploads sync.WaitGroup
		for i := range 20 {
			uploads.Go(func() {
				data := randomBytes(2*mediaBlock + i)
				then := []error{io.EOF, io.EOF, io.ErrUnexpectedEOF}[i%3]
				src, err := p.upload(t.Context(), io.MultiReader(bytes.NewReader(data[:i*25_000]), pause{then}, bytes.NewReader(data[i*25_000:])))
				if errors.Is(then, io.ErrUnexpectedEOF) {
					if !errors.Is(err, then) {
						t.Errorf("a truncated upload: %v", err)
					}
					return
				}

				var r io.Reader
				if err == nil {
					r, err = p.Open(t.Context(), src, 0, int64(len(data)))
				}
				if err != nil {
					t.Error(err)
					return
				}
				wantContent(t, r, data)
			})
		}

		time.Sleep(10 * time.Second)
		if p.InUse() > 2 {
			t.Errorf("paused uploads hold %d of 4 blocks", p.InUse())
		}
		uploads.Wait()
		p.wantReleased(t)
	})
}

// slowClient is a spool.Writer that needs a minute for each block.
type slowClient struct {
	bytes.Buffer
	p    *Pipeline
	file *spool.File
	held []int64 // the blocks in memory during each wait
}

func (c *slowClient) wait() {
	time.Sleep(time.Minute)
	c.held = append(c.held, c.p.InUse())
}

func (c *slowClient) WriteOrSpool(p []byte, overflow spool.Overflow) (int, bool, error) {
	c.file, _ = overflow()
	if c.file != nil {
		return len(p), c.file.Append(p), nil
	}
	c.wait()
	n, err := c.Write(p)
	return n, false, err
}

func (c *slowClient) Drain() error {
	defer c.file.Close()
	c.wait()
	_, err := c.ReadFrom(c.file)
	return err
}

func TestSlowDownloadHasNoReadAhead(t *testing.T) {
	for _, c := range []struct {
		name, dir     string
		memory, reads int64
		held          string
	}{
		{"ample memory", ".", 64, 5, "[2 1 1 1 1]"},
		{"no memory for read-ahead", ".", 2, 6, "[0 1 1 1 1]"},
		{"scarce memory", ".", 1, 5, "[0 0 0 0 0]"},
		{"unusable spool", "missing", 1, 5, "[1 1 1 1 1]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := spoolingPipeline(filepath.Join(t.TempDir(), c.dir), c.memory)
			data := randomBytes(6 * mediaBlock)
			src, err := p.upload(t.Context(), bytes.NewReader(data))
			if err != nil {
				t.Fatal(err)
			}

			want := data[mediaBlock+5 : len(data)-9] // the first read-ahead is on the next manifest page
			r, err := p.Open(t.Context(), src, mediaBlock+5, int64(len(want)))
			if err != nil {
				t.Fatal(err)
			}

			client := &slowClient{p: p}
			_, err = io.Copy(client, r)
			if reads := p.blocks.(*countedBlocks).reads.Load(); err != nil || reads != c.reads || fmt.Sprint(client.held) != c.held {
				t.Errorf("%s: %d reads, held %v, %v; want %d, %s", c.name, reads, client.held, err, c.reads, c.held)
			}
			wantContent(t, client, want)
			p.wantReleased(t)
		})
	}
}

// mediaServer answers every request with one object.
type mediaServer struct {
	httpd.Handler
	p   *Pipeline
	src Source
}

func (m mediaServer) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	var body io.ReadCloser
	ctx, err := r.Admit(ctx, "")
	if err == nil {
		r.BeginDownload()
		body, err = m.p.Open(ctx, m.src, 0, m.src.Body.Manifest.Size)
	}
	if err != nil {
		return &httpd.Response{Status: http.StatusServiceUnavailable}
	}
	return &httpd.Response{Status: http.StatusOK, Stream: body, Length: m.src.Body.Manifest.Size}
}

// TestPausedDownloadsOverHTTP pauses more downloads than there are blocks of memory and request
// slots. Some clients then disconnect, and the others resume and reuse their connections.
func TestPausedDownloadsOverHTTP(t *testing.T) {
	certificates := httptest.NewTLSServer(nil)
	certificates.Close()
	for _, conf := range []*tls.Config{nil, certificates.TLS} {
		p, data := spoolingPipeline(t.TempDir(), 2), randomBytes(32*mediaBlock+100) // more than the socket buffers hold
		src, err := p.upload(t.Context(), bytes.NewReader(data))
		ln, listenErr := net.Listen("tcp", "127.0.0.1:0")
		if err := errors.Join(err, listenErr); err != nil {
			t.Fatal(err)
		}

		ctx, stop := context.WithCancel(t.Context())
		served := make(chan error, 1)
		go func() {
			served <- httpd.New(httpd.Config{MaxRequests: 1, TLS: conf}, mediaServer{p: p, src: src}, p.log).Serve(ctx, ln)
		}()

		get := func(c net.Conn) io.Reader {
			io.WriteString(c, "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
			resp, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatalf("got %v, %v; want status 200", resp, err)
			}
			return resp.Body
		}

		conns, bodies := make([]net.Conn, 6), make([]io.Reader, 6)
		for i := range conns {
			if conns[i], err = net.Dial("tcp", ln.Addr().String()); err != nil {
				t.Fatal(err)
			}
			if conf != nil {
				conns[i] = tls.Client(conns[i], &tls.Config{InsecureSkipVerify: true})
			}
			bodies[i] = get(conns[i])
		}

		for i, c := range conns {
			if i%3 != 0 {
				wantContent(t, bodies[i], data)
				wantContent(t, get(c), data)
			}
			c.Close()
		}

		stop()
		if <-served != nil {
			t.Error("the server did not stop cleanly")
		}
		p.wantReleased(t)
	}
}
