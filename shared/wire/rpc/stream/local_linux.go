package stream

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// Processes on one machine connect through an abstract Unix socket. A payload that is stored in a
// file need not be copied through the socket: the sender passes a read-only file descriptor, and
// the receiver reads the payload from the file.

// listenLocally listens on an abstract Unix socket, or returns nil if listening fails.
func listenLocally(ctx context.Context) net.Listener {
	l, err := new(net.ListenConfig).Listen(ctx, "unix", "@hangar-"+hex.EncodeToString(random(idBytes)))
	if err != nil {
		return nil // callers use TCP instead
	}
	return l
}

// dialLocally connects to the Unix socket that the Invitation names. The attempt fails if the
// listener is on another machine.
func dialLocally(ctx context.Context, v Invitation) (net.Conn, error) {
	v.Encrypted = false
	way := func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", addr)
	}
	return dial(ctx, v, way, v.Local)
}

// newLocal is like newConn, for the caller's end of a Unix socket.
func newLocal(c net.Conn, until time.Time) *Conn {
	u, ok := c.(*net.UnixConn)
	if !ok {
		return newConn(c, until)
	}
	from := &fileReceiver{UnixConn: u, fd: -1}
	s := newConn(c, until)
	s.files = from
	s.in.Reset(from)
	return s
}

// PassesFiles reports whether SendFile may be used. SendFile requires a local peer that runs as the
// same user, and could therefore open the files itself.
func (c *Conn) PassesFiles() bool { return c.sameUser }

// sameUser reports whether c is a Unix socket with a peer that runs as the same user as this
// process.
func sameUser(c net.Conn) (same bool) {
	u, ok := c.(*net.UnixConn)
	if !ok {
		return false
	}
	raw, err := u.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		peer, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
		same = err == nil && int(peer.Uid) == os.Geteuid()
	})
	return same && err == nil
}

// SendFile sends a frame with a range of a file as its payload. The receiver reads the file range
// like any other payload. f.Trace and f.Payload must be empty.
func (c *Conn) SendFile(f Frame, from *os.File, offset, size int64) error {
	u, ok := c.Conn.(*net.UnixConn)
	if !ok {
		return errors.New("files are passed within a machine only")
	}
	if !c.passesDescriptors {
		return c.sendContent(u, f, from, offset, int(size))
	}

	f.Trace = binary.BigEndian.AppendUint64(nil, uint64(offset))
	b, err := c.encodeHeader(f, int(size), 1)
	if err != nil {
		return err
	}

	n, _, err := u.WriteMsgUnix(b, syscall.UnixRights(int(from.Fd())), nil)
	if err == nil && n < len(b) {
		_, err = u.Write(b[n:])
	}
	return err
}

// sendContent sends an ordinary frame with sendfile. The socket refers to the page cache, so the
// receiver's read is the only copy, as with a descriptor. But only the sender waits for the disk.
func (c *Conn) sendContent(u *net.UnixConn, f Frame, from *os.File, offset int64, size int) error {
	header, err := c.encodeHeader(f, size, 0)
	if err != nil {
		return err
	}
	if _, err := u.Write(header); err != nil {
		return err
	}

	raw, err := u.SyscallConn()
	if err != nil {
		return err
	}
	err = raw.Write(func(socket uintptr) (done bool) {
		for size > 0 {
			n, err := syscall.Sendfile(int(socket), int(from.Fd()), &offset, size)
			if n <= 0 {
				return !errors.Is(err, syscall.EAGAIN)
			}
			size -= n
		}
		return true
	})

	if err == nil && size > 0 { // the file system lacks sendfile, or a read will report the error
		_, err = io.CopyN(u, io.NewSectionReader(from, offset, int64(size)), int64(size))
	}
	return err
}

// fileReceiver reads from a Unix socket, and stores the last file descriptor that was passed over
// the socket. A nil fileReceiver behaves as if no descriptor had been passed.
type fileReceiver struct {
	*net.UnixConn
	fd     int // -1 if no descriptor is stored
	offset int64
	next   bool // the current frame's payload is in the file
}

// Read implements io.Reader.
func (f *fileReceiver) Read(p []byte) (int, error) {
	var rights [64]byte
	n, m, _, _, err := f.ReadMsgUnix(p, rights[:])
	if m > 0 {
		f.takeFD(rights[:m])
	}
	return max(n, 0), err // n is -1 after an error
}

// takeFD keeps the last file descriptor of a control message, and closes all earlier descriptors.
func (f *fileReceiver) takeFD(rights []byte) {
	messages, err := syscall.ParseSocketControlMessage(rights)
	if err != nil {
		return // expect() reports the missing file
	}

	for i := range messages {
		fds, err := syscall.ParseUnixRights(&messages[i])
		if err != nil {
			continue
		}
		for _, fd := range fds {
			f.closeFile()
			f.fd = fd
		}
	}
}

func (f *fileReceiver) closeFile() {
	if f.fd >= 0 {
		_ = syscall.Close(f.fd) // the file was only read
	}
	f.fd, f.next = -1, false
}

// expect makes the next payload come from the received file, at the encoded offset.
func (f *fileReceiver) expect(offset []byte) error {
	if f == nil || f.fd < 0 || len(offset) != 8 {
		return ErrDamaged
	}
	f.offset = int64(binary.BigEndian.Uint64(offset))
	f.next = true
	return nil
}

func (f *fileReceiver) expected() bool { return f != nil && f.next }

// read fills p from the received file, and closes the file.
func (f *fileReceiver) read(p []byte) error {
	defer f.closeFile()
	for at := f.offset; len(p) > 0; {
		n, err := syscall.Pread(f.fd, p, at)
		switch {
		case errors.Is(err, syscall.EINTR):
			continue
		case err != nil:
			return err
		case n == 0:
			return io.ErrUnexpectedEOF
		}
		p, at = p[n:], at+int64(n)
	}
	return nil
}
