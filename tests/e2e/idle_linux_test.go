package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"hangar.example/hangar.git/tests/harness"
)

const (
	// idleFor is longer than the interval of any periodic disk check.
	idleFor = 15 * time.Second
	// soonIdle is how long a server may take to finish the background work of its last requests.
	soonIdle = 3 * time.Minute
)

// TestIdleServerLeavesItsDiskAlone checks that an idle server neither reads nor writes its data
// directory, although the server is monitored and its background workers poll frequently.
func TestIdleServerLeavesItsDiskAlone(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, "HANGAR_META_REPAIR_INTERVAL=1s", "HANGAR_BLOCKS_REPAIR_INTERVAL=1s", "HANGAR_META_TOMBSTONE_GRACE=1s")
	ctx, c := testContext(t, soonIdle), harness.SDK(s.S3)
	for i, size := range []int{100, 10 << 10, 3 << 20} {
		if err := put(ctx, c, strconv.Itoa(i), content(uint64(i), size)); err != nil {
			t.Fatal(err)
		}
	}

	w := watchFolder(t, s.Dir)
	began := time.Now()
	for {
		what := w.use(t, s, idleFor)
		if what == "" {
			return
		}
		if time.Since(began) > soonIdle {
			t.Fatalf("nobody uses the server, but it does not leave its disk alone: %s", what)
		}
	}
}

// folderWatch uses inotify to observe all file accesses below a directory.
type folderWatch struct {
	dir   string
	fd    int
	names map[int32]string // directories by watch descriptor
}

func watchFolder(t *testing.T, dir string) *folderWatch {
	t.Helper()
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })

	w := &folderWatch{dir, fd, map[int32]string{}}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		n, err := unix.InotifyAddWatch(fd, path, unix.IN_ACCESS|unix.IN_MODIFY|unix.IN_ATTRIB|unix.IN_CREATE|unix.IN_DELETE|unix.IN_MOVE)
		w.names[int32(n)] = path
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// use polls a server's health and metrics for the given duration. The result describes the first
// file access or, at the end of the period, a memory-mapped file that was accessed. The result is
// "" if no file was accessed.
func (w *folderWatch) use(t *testing.T, s *harness.Server, while time.Duration) string {
	t.Helper()
	proc := fmt.Sprintf("/proc/%d/", s.PID())
	mapped := os.WriteFile(proc+"clear_refs", []byte("3"), 0) // marks mapped files as not used
	for end := time.Now().Add(while); time.Now().Before(end); {
		for _, path := range []string{"/health", "/metrics"} {
			r, err := http.Get(s.Admin + path)
			if err != nil {
				t.Fatal(err)
			}
			_ = r.Body.Close()
		}

		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(w.fd), Events: unix.POLLIN}}, 1000)
		if err != nil && !errors.Is(err, unix.EINTR) {
			t.Fatal(err)
		}
		if ready > 0 {
			return w.events(t)
		}
	}

	if mapped != nil {
		t.Logf("it is not known which mapped files are used: %v", mapped)
		return ""
	}
	return w.referenced(t, proc+"smaps")
}

// events describes the pending inotify events.
func (w *folderWatch) events(t *testing.T) string {
	t.Helper()
	buf := make([]byte, 64<<10)
	n, err := unix.Read(w.fd, buf)
	if err != nil {
		t.Fatal(err)
	}

	var all []string
	for at := 0; at+unix.SizeofInotifyEvent <= n; {
		e := (*unix.InotifyEvent)(unsafe.Pointer(&buf[at])) //nolint:gosec // the kernel aligns them
		at += unix.SizeofInotifyEvent
		name := strings.TrimRight(string(buf[at:at+int(e.Len)]), "\x00")
		at += int(e.Len)
		all = append(all, fmt.Sprintf("%s (%#x)", filepath.Join(w.names[e.Wd], name), e.Mask))
	}
	return strings.Join(all, ", ")
}

// referenced names a memory-mapped file below the directory that the process has accessed, or
// returns "".
func (w *folderWatch) referenced(t *testing.T, smaps string) string {
	t.Helper()
	f, err := os.Open(smaps)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	file := ""
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		switch {
		case len(words) >= 5 && strings.Contains(words[0], "-"):
			file = strings.Join(words[5:], " ")
		case len(words) == 3 && words[0] == "Referenced:" && words[1] != "0" && strings.HasPrefix(file, w.dir):
			return file + " is used through memory"
		}
	}

	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	return ""
}
