package subprocess

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	fill  Action[string] = "fill"
	crash Action[None]   = "crash"
	hang  Action[None]   = "hang"
)

func TestMain(m *testing.M) {
	Main("test", func(c *Child) {
		fill.Handle(c, func(path string) error { return fault.Wrap(fault.StorageFull, syscall.ENOSPC, "write %s", path) })
		crash.Handle(c, func(None) error {
			fmt.Println("time=now msg=record")
			panic("page fault")
		})
		hang.Handle(c, func(None) error {
			c.Group.Defer("hang", func(context.Context) error { select {} })
			return nil
		})
	})
	os.Exit(m.Run())
}

func TestErrorsKeepTheirCause(t *testing.T) {
	p := Start("test", "", io.Discard)
	if err := fill.Call(t.Context(), p, "a"); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EIO) || !fault.Is(err, fault.StorageFull) {
		t.Errorf("got %v, want a full disk", err)
	}
	require.NoError(t, p.Stop(time.Minute))
}

func TestCrashFailsTheCallAndIsLogged(t *testing.T) {
	var records, other strings.Builder
	p := Start("test", "", &Log{Records: &records, Other: func(line string) { other.WriteString(line) }})
	if err := crash.Call(t.Context(), p, None{}); err == nil || !strings.Contains(err.Error(), "crashed") {
		t.Errorf("got %v, want a crash", err)
	}
	if records.String() != "time=now msg=record\n" || !strings.Contains(other.String(), "panic: page fault") {
		t.Errorf("got %q and %q, want the record and the panic", &records, &other)
	}
}

func TestStopKillsAHungChild(t *testing.T) {
	p := Start("test", "", io.Discard)
	require.NoError(t, hang.Call(t.Context(), p, None{}))
	if err := p.Stop(time.Millisecond); !errors.Is(err, ErrKilled) {
		t.Errorf("got %v, want %v", err, ErrKilled)
	}
	<-p.Exited()
}

// Only Linux and FreeBSD signal the death of the parent.
func TestChildEndsWithItsInput(t *testing.T) {
	var out strings.Builder
	serve(strings.NewReader(""), &out, func(c *Child) {
		c.Group.Defer("hang", func(context.Context) error {
			<-t.Context().Done()
			return nil
		})
	})
	if !strings.Contains(out.String(), "EOF") {
		t.Errorf("got %q, want EOF as the reason", &out)
	}
}
