package simnet

import (
	"errors"
	"io"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestFaultsOfAConnection(t *testing.T) {
	a, b := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	from, to := []netip.Addr{a}, []netip.Addr{b}
	for name, test := range map[string]struct {
		fault Fault
		then  func(n *Network, sender *Interface, heal func())
		text  string
		err   error // nil for the end of the stream
	}{
		"killed":    {then: func(_ *Network, i *Interface, _ func()) { i.Close() }, text: "onetwo"},
		"power cut": {then: func(_ *Network, i *Interface, _ func()) { i.PowerOff() }, err: os.ErrDeadlineExceeded},
		"reset":     {then: func(n *Network, _ *Interface, _ func()) { n.Reset(from, to) }, err: syscall.ECONNRESET},
		"lost":      {fault: Fault{Loss: 1}, err: syscall.ECONNRESET},
		"late":      {fault: Fault{Delay: time.Second}, text: "onetwo", err: os.ErrDeadlineExceeded},
		"too late":  {fault: Fault{Delay: time.Hour}, err: os.ErrDeadlineExceeded},
		"cut":       {fault: Fault{Cut: true}, err: os.ErrDeadlineExceeded},
		"healed": {
			fault: Fault{Cut: true}, then: func(_ *Network, _ *Interface, heal func()) { time.AfterFunc(time.Second, heal) },
			text: "onetwo", err: os.ErrDeadlineExceeded,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1, 0)
			sender := n.Attach(a)
			l := require.Value(n.Attach(b).Listen(t.Context(), ":80"))(t)
			out := require.Value(sender.Dial(t.Context(), l.Addr().String()))(t)
			in := require.Value(l.Accept())(t)

			test.fault.From, test.fault.To = from, to
			heal := n.Inject(test.fault)
			io.WriteString(out, "one")
			io.WriteString(out, "two")
			if test.then != nil {
				test.then(n, sender, heal)
			}

			require.NoError(t, in.SetDeadline(time.Now().Add(time.Minute)))
			if text, err := io.ReadAll(in); string(text) != test.text || !errors.Is(err, test.err) {
				t.Errorf("%s: got %q and %v, want %q and %v", name, text, err, test.text, test.err)
			}
		})
	}
}
