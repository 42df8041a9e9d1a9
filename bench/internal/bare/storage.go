package bare

import (
	"os"

	"hangar.example/hangar.git/internal/osfile"
)

// Storage holds the content of all objects, at offsets that the server chooses.
type Storage interface {
	// Lookup stands for the read of an object's metadata.
	Lookup() error
	// Read fills p with the data at an offset.
	Read(p []byte, offset int64) error
	// NewWriter begins an upload.
	NewWriter() (Writer, error)
}

// Writer stores the content of one upload.
type Writer interface {
	// Write stores up to blockBytes at an offset.
	Write(p []byte, offset int64) error
	// Commit syncs the content, and ends the upload.
	Commit() error
}

// File is the Storage of a single server or a node.
type File struct{ *os.File }

// Lookup implements Storage.
func (File) Lookup() error { return nil }

// Read implements Storage.
func (f File) Read(p []byte, offset int64) error {
	_, err := f.ReadAt(p, offset)
	return err
}

// NewWriter implements Storage.
func (f File) NewWriter() (Writer, error) { return &fileWriter{file: f.File}, nil }

type fileWriter struct {
	file    *os.File
	offsets []int64 // of the written blocks
}

// Write implements Writer.
func (w *fileWriter) Write(p []byte, offset int64) error {
	w.offsets = append(w.offsets, offset)
	_, err := w.file.WriteAt(p, offset)
	return err
}

// Commit implements Writer.
func (w *fileWriter) Commit() error {
	if err := osfile.SyncData(w.file); err != nil {
		return err
	}
	if len(w.offsets) > 1 { // reusing the pages is cheaper than touching new ones
		for _, offset := range w.offsets {
			osfile.DropCache(w.file, offset, blockBytes)
		}
	}
	w.offsets = nil
	return nil
}
