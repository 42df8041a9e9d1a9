package bare

import (
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/valyala/fasthttp"
	"github.com/zeebo/xxh3"
)

func (s *server) get(c *fasthttp.RequestCtx, key string) error {
	if err := s.storage.Lookup(); err != nil {
		return err
	}

	s.mu.RLock()
	o := s.objects[key]
	s.mu.RUnlock()
	if o == nil {
		c.SetStatusCode(http.StatusNotFound)
		return nil
	}

	c.Response.Header.Set("ETag", o.etag)
	c.Response.Header.Set("Last-Modified", modified)
	if c.IsHead() {
		c.Response.Header.SetContentLength(o.size)
		return nil
	}

	first, last := 0, o.size-1
	if wanted := c.Request.Header.Peek("Range"); wanted != nil {
		var err error
		if first, last, err = fasthttp.ParseByteRange(wanted, o.size); err != nil {
			return err
		}
		c.SetStatusCode(http.StatusPartialContent)
		c.Response.Header.SetContentRange(first, last, o.size)
	}
	c.SetBodyStream(&download{s.storage, c.Conn(), o, first, last + 1}, last+1-first)
	return nil
}

// download sends a range of an object.
type download struct {
	storage  Storage
	conn     net.Conn
	object   *object
	from, to int
}

// Read implements io.Reader, which fasthttp requires beside WriteTo.
func (*download) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }

// WriteTo implements io.WriterTo.
func (d *download) WriteTo(w io.Writer) (sent int64, err error) {
	block := blocks.Get().(*[blockBytes]byte)
	defer blocks.Put(block)
	for at := d.from; at < d.to; at = d.from + int(sent) {
		p := d.object.pieces[at/pieceBytes]
		data := block[:p.size]
		if err := d.storage.Read(data, p.offset); err != nil {
			return sent, err
		}
		if xxh3.Hash(data) != p.sum {
			return sent, errors.New("wrong checksum")
		}

		data = data[at%pieceBytes:]
		data = data[:min(len(data), d.to-at)]
		if err := writeBatched(d.conn, w, data); err != nil {
			return sent, err
		}
		sent += int64(len(data))
	}
	return sent, nil
}
