// Package host describes the machine that a service runs on: its name, network, disk and clock.
// Services take a Host as a parameter, so that a simulation can run many of them in one process.
package host

import (
	"context"
	"io"
	"net"
	"os"
	"time"
)

// Host is a machine. Each field that is not set stands for the operating system's, so the zero
// value is the real machine.
type Host struct {
	Name    string
	Network Network
	Disk    Disk
	// Log replaces standard error.
	Log io.Writer
	// Now replaces the wall clock. Timers and measured durations do not use it.
	Now func() time.Time
}

// Network makes TCP connections. Addresses have the form host:port.
type Network interface {
	Listen(ctx context.Context, addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// Disk stands between a storage node and the files in its data directory, for all writes that an
// acknowledgement depends on. The files also exist in the operating system, because Badger maps
// them into memory. Implementations are safe for concurrent use.
type Disk interface {
	// OpenFile takes the flags of os.OpenFile.
	OpenFile(path string, flags int) (File, error)
	// Sync makes the entries of a directory durable, or the content of a memory-mapped log.
	Sync(path string) error
	// Space returns the free and the total bytes. It does not wait.
	Space() (free, total int64)
}

// File is an open file. A write is durable once a later Sync has returned nil.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Sync() error
	Truncate(size int64) error
}

// Listen opens a TCP port.
func (h Host) Listen(ctx context.Context, addr string) (net.Listener, error) {
	if h.Network != nil {
		return h.Network.Listen(ctx, addr)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", addr)
}

// Dial connects to a TCP port.
func (h Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if h.Network != nil {
		return h.Network.Dial(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// Stderr returns the destination of the log.
func (h Host) Stderr() io.Writer {
	if h.Log != nil {
		return h.Log
	}
	return os.Stderr
}

// FreeBytes adapts a Disk to the options that replace the measurement of free space.
func FreeBytes(d Disk) func(dir string) (int64, error) {
	return func(string) (int64, error) {
		free, _ := d.Space()
		return free, nil
	}
}
