package netns

import (
	"errors"
	"fmt"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// unshare moves the calling thread into a new network namespace.
func unshare() error { return unix.Unshare(unix.CLONE_NEWNET) }

// enter moves the calling thread into an existing network namespace.
func enter(namespace *os.File) error { return unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET) }

// setUp configures the network interfaces of the calling thread's namespace, and returns its TUN
// device.
func setUp(addr netip.Addr) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("/dev/net/tun: %w", err)
	}
	if err := configure(fd, addr); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	// Create the os.File only after configuration: Go's poller cannot wait on an unattached TUN
	// descriptor.
	return os.NewFile(uintptr(fd), "/dev/net/tun"), nil
}

func configure(tun int, addr netip.Addr) error {
	eth, err := unix.NewIfreq("eth0")
	if err != nil {
		return err
	}

	eth.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(tun, unix.TUNSETIFF, eth); err != nil {
		return fmt.Errorf("making eth0: %w", err)
	}

	s, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(s) }() // nothing was written to the socket

	ip := addr.As4()
	for _, set := range []struct {
		name string
		what uint
		to   func(*unix.Ifreq) error
	}{
		{"eth0", unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(ip[:]) }},
		{"eth0", unix.SIOCSIFNETMASK, func(r *unix.Ifreq) error { return r.SetInet4Addr([]byte{255, 255, 0, 0}) }},
		{"eth0", unix.SIOCSIFMTU, func(r *unix.Ifreq) error { r.SetUint32(mtuBytes); return nil }},
		{"eth0", unix.SIOCSIFTXQLEN, func(r *unix.Ifreq) error { r.SetUint32(wirePackets); return nil }},
		{"lo", unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP); return nil }},
		{"eth0", unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP); return nil }},
	} {
		r, err := unix.NewIfreq(set.name)
		if err == nil {
			err = set.to(r)
		}
		if err == nil {
			err = unix.IoctlIfreq(s, set.what, r)
		}
		if err != nil {
			return fmt.Errorf("setting %#x of %s: %w", set.what, set.name, err)
		}
	}
	return nil
}
