package miniodisks

import (
	"errors"
	"io"

	"github.com/klauspost/compress/s2"
	"github.com/minio/sio"
)

// content reads an object or one of its parts, decrypted and decompressed.
type content struct {
	*Version
	key       []byte // nil if the object is not encrypted
	part, end int    // the next part to open, and the index after the last part
	skip      int64
	left      int64 // bytes left in the current part
	reader    io.Reader
	file      io.Closer
}

// Content reads an object, starting at the given offset. The parameter `part` selects one part,
// counted from 0, or is -1 for the whole object.
func (d *Disks) Content(v *Version, part int, from int64) (io.ReadCloser, error) {
	if v.Lost != nil {
		return nil, v.Lost
	}

	c := &content{Version: v, part: part, end: part + 1, skip: from}
	if part < 0 {
		c.part, c.end = 0, len(v.Parts)
	}
	if part >= len(v.Parts) || from < 0 {
		return nil, errors.New("it has no such part")
	}

	for c.part < c.end && c.skip >= v.Parts[c.part] {
		c.skip -= v.Parts[c.part]
		c.part++
	}

	if v.encrypted() {
		var err error
		if c.key, err = v.open(d.keys); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// next opens the next part.
func (c *content) next() error {
	p, err := c.openPart(c.part)
	if err != nil {
		return err
	}
	c.file, c.reader, c.left = p, p, c.Parts[c.part]-c.skip
	_, compressed := c.system[compression]
	if c.key == nil && !compressed {
		err = p.skip(c.skip)
	} else {
		err = c.decode(compressed)
	}
	c.part, c.skip = c.part+1, 0
	return err
}

func (c *content) decode(compressed bool) (err error) {
	if c.key != nil {
		if c.reader, err = sio.DecryptReader(c.reader, sio.Config{Key: c.partKey(c.key, c.parts[c.part].number)}); err != nil {
			return err
		}
	}
	if compressed {
		c.reader = s2.NewReader(c.reader)
	}
	_, err = io.CopyN(io.Discard, c.reader, c.skip)
	return err
}

// Read implements io.Reader.
func (c *content) Read(b []byte) (int, error) {
	for c.reader == nil {
		if c.part >= c.end {
			return 0, io.EOF
		}
		if err := c.next(); err != nil {
			return 0, err
		}
	}

	n, err := c.reader.Read(b)
	c.left -= int64(n)
	if c.left < 0 {
		return 0, errors.New("it is longer than its metadata says")
	}
	if !errors.Is(err, io.EOF) {
		return n, err
	}
	if c.left > 0 {
		return n, errors.New("it is shorter than its metadata says")
	}

	err = c.Close()
	c.reader, c.file = nil, nil
	return n, err
}

// Close implements io.Closer.
func (c *content) Close() error {
	if c.file == nil {
		return nil
	}
	return c.file.Close()
}
