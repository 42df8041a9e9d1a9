package config

import (
	"net/netip"
	"slices"
	"strings"
)

// Contains reports whether an address lies in one of the networks.
func (n Networks) Contains(ip netip.Addr) bool {
	return slices.ContainsFunc(n, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// Client is the address that a request came from, where n are the trusted proxies: the last
// address on the request's way that is no proxy's. peer is the other end of the connection, and
// forwardedFor are the values of X-Forwarded-For. It is invalid if a proxy names no address.
func (n Networks) Client(peer netip.Addr, forwardedFor []string) netip.Addr {
	if peer = peer.Unmap(); !n.Contains(peer) || len(forwardedFor) == 0 {
		return peer
	}
	for _, hop := range slices.Backward(strings.Split(strings.Join(forwardedFor, ","), ",")) {
		ip, err := netip.ParseAddr(strings.TrimSpace(hop))
		if peer = ip.Unmap(); err != nil || !n.Contains(peer) {
			break
		}
	}
	return peer
}
