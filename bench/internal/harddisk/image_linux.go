package harddisk

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// slack is the idle time that is credited to the next request, so that the round trip through FUSE
// does not slow down a sequential transfer.
const slack = 2 * time.Millisecond

// Serve is the FUSE process of a Disk. It mounts the image in dir, closes stdout to signal that, and
// returns when the image is unmounted and no longer in use.
func Serve(dir string) error {
	signal.Ignore(os.Interrupt, syscall.SIGTERM) // an interrupted benchmark must still unmount ext4
	size := int64(8 << 30)                       // only written pages take memory
	data, err := syscall.Mmap(-1, 0, int(size), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_NORESERVE)
	if err != nil {
		return err
	}

	_ = syscall.Madvise(data, syscall.MADV_HUGEPAGE) // only saves CPU time
	root := new(fs.Inode)
	server, err := fs.Mount(dir, root, &fs.Options{
		MountOptions: fuse.MountOptions{DirectMountStrict: true, MaxWrite: 1 << 20, DisableXAttrs: true, DisableSplice: true},
		OnAdd: func(ctx context.Context) {
			root.AddChild(imageName, root.NewPersistentInode(ctx, &image{data: data}, fs.StableAttr{}), false)
		},
	})
	if err != nil {
		return err
	}
	defer server.Wait()
	return os.Stdout.Close()
}

// image is a file with the delays of the model.
type image struct {
	fs.Inode
	data []byte

	mu     sync.Mutex // held while the disk serves a request; guards the fields below
	model  model
	idleAt time.Time
}

// occupy waits for a request's service time.
func (f *image) occupy(cost func() time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if earliest := time.Now().Add(-slack); f.idleAt.Before(earliest) {
		f.idleAt = earliest
	}
	f.idleAt = f.idleAt.Add(cost())
	for time.Now().Before(f.idleAt) { // time.Sleep would round up to a millisecond
		rest := syscall.NsecToTimespec(int64(time.Until(f.idleAt)))
		_ = syscall.Nanosleep(&rest, nil) // the loop resumes an interrupted sleep
	}
}

func (f *image) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, uint64(len(f.data))
	return fs.OK
}

func (f *image) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, fs.OK
}

func (f *image) Read(_ context.Context, _ fs.FileHandle, dest []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	f.occupy(func() time.Duration { return f.model.read(offset, int64(len(dest))) })
	return fuse.ReadResultData(f.data[offset:][:len(dest)]), fs.OK
}

func (f *image) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	f.occupy(func() time.Duration { return f.model.write(offset, int64(copy(f.data[offset:], data))) })
	return uint32(len(data)), fs.OK
}

func (f *image) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	f.occupy(f.model.flush)
	return fs.OK
}
