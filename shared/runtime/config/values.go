package config

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/caarlos0/env/v11"

	"hangar.example/hangar.git/shared/domain/quantity"
)

// options returns the options for parsing environment variables, with which durations accept the
// same syntax as on the command line.
func options(vars map[string]string) env.Options {
	return env.Options{Environment: vars, FuncMap: map[reflect.Type]env.ParserFunc{
		reflect.TypeFor[time.Duration](): func(v string) (any, error) {
			if d, err := time.ParseDuration(v); err == nil {
				return d, nil // each setting checks the sign itself
			}
			return quantity.Span(v)
		},
	}}
}

// explainParseError replaces a strconv error with a readable one. It returns other parsers' errors
// unchanged.
func explainParseError(value string, pe env.ParseError) error {
	if _, plain := errors.AsType[*strconv.NumError](pe.Err); !plain {
		return pe.Err
	}
	switch pe.Type.Kind() {
	case reflect.Bool:
		return fmt.Errorf("%q is neither true nor false", value)
	case reflect.Float32, reflect.Float64:
		return fmt.Errorf("%q is not a number such as 0.5", value)
	}
	return fmt.Errorf("%q is not a whole number without a unit", value)
}

// Bytes is a size, written as a plain number of bytes or with a unit, such as 96MiB.
type Bytes int64

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *Bytes) UnmarshalText(text []byte) error {
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		n, err = quantity.Bytes(string(text))
	}
	*b = Bytes(n)
	return err
}

// Networks is a comma-separated list of CIDR ranges or single IP addresses.
type Networks []netip.Prefix

// UnmarshalText implements encoding.TextUnmarshaler.
func (n *Networks) UnmarshalText(text []byte) error {
	*n = nil
	for item := range strings.SplitSeq(string(text), ",") {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		network, err := netip.ParsePrefix(item)
		if a, single := netip.ParseAddr(item); single == nil {
			network = netip.PrefixFrom(a.WithZone(""), a.BitLen())
			err = nil
		}
		if err != nil {
			return fmt.Errorf("%q is neither an address nor a range, such as 10.0.0.5 or 10.1.0.0/16", item)
		}
		*n = append(*n, network)
	}
	return nil
}

// Contains reports whether an address lies in one of the networks.
func (n Networks) Contains(ip netip.Addr) bool {
	return slices.ContainsFunc(n, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// Client returns the client address of a request, which is the last hop that is not a trusted
// proxy. The receiver lists the trusted proxies. peer is the remote address of the connection, and
// forwardedFor holds the values of X-Forwarded-For. The result is invalid if a proxy sent a
// malformed address.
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
