package floor

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
)

const (
	pieceBytes = 1 << 20
	// Direct I/O needs addresses and lengths that are multiples of pageBytes.
	pageBytes = 4 << 10
	// pooledPieces is the number of buffers kept for reuse.
	pooledPieces = 64
)

// copier is the benchmark baseline for a store that keeps all its replicas on one disk. The copier
// writes each upload to one file per replica, bypassing the page cache, and syncs each file once.
// The copier uses no network and no index.
type copier struct {
	dir    string
	copies int
	files  atomic.Int64
	pieces chan []byte
}

func newCopier(dir string, copies int) *copier {
	return &copier{dir: dir, copies: copies, pieces: make(chan []byte, pooledPieces)}
}

// store reads and verifies a body, and returns once all copies are on disk.
func (c *copier) store(body io.Reader) (n int64, err error) {
	var files []io.Writer
	for range c.copies {
		path := filepath.Join(c.dir, strconv.FormatInt(c.files.Add(1), 10)+".copy")
		f, failed := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|directIO, 0o600)
		if failed != nil {
			return 0, failed
		}
		defer func() { err = errors.Join(err, f.Sync(), f.Close()) }()
		files = append(files, f)
	}
	return c.copy(io.MultiWriter(files...), body)
}

// copy writes a request body in whole 4 KiB pages. The last page is padded with the buffer's
// previous contents.
func (c *copier) copy(to io.Writer, body io.Reader) (n int64, err error) {
	piece, err := c.getPiece()
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, c.releasePiece(piece)) }()

	for ended := false; !ended; {
		var filled int
		if filled, ended, err = blockstream.Fill(body, piece); err != nil {
			return n, err
		}
		if _, err := to.Write(piece[:(filled+pageBytes-1)/pageBytes*pageBytes]); err != nil {
			return n, err
		}
		n += int64(filled)
	}
	return n, nil
}

// getPiece returns a page-aligned buffer.
func (c *copier) getPiece() ([]byte, error) {
	select {
	case piece := <-c.pieces:
		return piece, nil
	default:
		return allocPiece()
	}
}

func (c *copier) releasePiece(piece []byte) error {
	select {
	case c.pieces <- piece:
		return nil
	default:
		return freePiece(piece)
	}
}
